package rules

import (
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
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
func (w *Winner) Sharing() (sharing Sharing) {
	name := w.Counter.Cut()
	if name.IsOwn {
		return NotShared
	}
	for label := range name.Labels {
		switch string(label) {
		case counter.ByEveryone:
			sharing = SharedByEveryone
		case counter.ByRoute:
			sharing = max(sharing, SharedByRoute)
		default:
			return NotShared
		}
	}
	return sharing
}

// IsPersonal reports whether the Winner's counter belongs to one client or one IP address, and not to a
// group such as an organization.
func (w *Winner) IsPersonal() bool {
	name := w.Counter.Cut()
	return !name.Preflight && (name.IsOwn || name.Has(counter.ByClient) || name.Has(counter.ByIP) || name.Has(counter.ByBackstop))
}

// WrittenName returns the name that the Winner's rule has in the rule file. For a per-IP backstop, it
// returns the name of the rule that the backstop accompanies.
func (w *Winner) WrittenName() string {
	if w.Rule.Quiet {
		return strings.TrimSuffix(w.Rule.Name, addressSuffix)
	}
	return w.Rule.Name
}
