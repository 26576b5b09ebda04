package rules

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Sharing says which clients use a counter together.
type Sharing uint8

const (
	// NotShared is a counter of one client, or of one value that the request gives, such as an
	// address or an organization.
	NotShared Sharing = iota
	// SharedByRoute is a counter of all clients that call a route.
	SharedByRoute
	// SharedByEveryone is a counter of a rule with by: [everyone].
	SharedByEveryone
)

// Sharing returns which clients use the Winner's counter together.
func (w *Winner) Sharing() Sharing {
	of, by := w.countsBy()
	if by == nil || of.Kind == ClientEntity {
		return NotShared
	}
	sharing := SharedByRoute
	for _, p := range by {
		switch p.Kind {
		case schema.ByEveryone:
			sharing = SharedByEveryone
		case schema.ByRoute:
		default:
			return NotShared
		}
	}
	return sharing
}

// IsPersonal reports whether the Winner's counter belongs to one client or one IP address, and not to a
// group such as an organization.
func (w *Winner) IsPersonal() bool {
	of, by := w.countsBy()
	return of.Kind == ClientEntity || slices.ContainsFunc(by, func(p schema.Property) bool { return p.Kind == schema.ByClient || p.Kind == schema.ByIP })
}

// countsBy returns the tier or client of the Winner's counter, and its properties. There are none if the name
// cannot be parsed.
func (w *Winner) countsBy() (EntityName, []schema.Property) {
	of, rest, _ := cutEntity(w.Counter)
	_, rest, _ = cutPart(rest) // the rule
	_, rest, _ = cutPart(rest) // the algorithm
	by, _, ok := cutLabels(rest)
	if !ok {
		return of, nil
	}
	return of, by
}

// WrittenName returns the name that the Winner's rule has in the rule file. For a per-IP backstop, it
// returns the name of the rule that the backstop accompanies.
func (w *Winner) WrittenName() string {
	if w.Rule.Quiet {
		return strings.TrimSuffix(w.Rule.Name, addressSuffix)
	}
	return w.Rule.Name
}
