package match

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
)

// Winner is one limit that the request has to pass.
type Winner struct {
	// Rule is the limit, with Name, Tier, OnFailure, Jitter and Shadow set.
	Rule *algorithm.Rule
	// Missing, if not empty, names a property that the request lacks. The rule has on_missing: deny,
	// so the request must be denied.
	Missing string
	// Counter is the counter's name. It is nil if a property is missing.
	Counter counter.Name
	// Hashed reports whether an earlier Winner is the same limit under another name of the same
	// client.
	Hashed bool
	// Former reports whether that other name dates from before two clusters merged, or before the
	// rule's `counter` changed; see [customer.Namer.SetFormerKeys] and [renames.Former].
	Former bool
	// Weight is the cost of the request's route under the rule's `costs`.
	Weight algorithm.Weight

	ofAccount bool
	byAddress *addressLimit // the address's own limit beside the rule; nil: none
}

// Block returns the counter that records whether the winner's rule has blocked the client. It returns
// false if the rule has no block_for, or if the winner has no counter.
func (w *Winner) Block() (Winner, bool) {
	if w.Rule.Block() == nil || w.Counter == nil {
		return Winner{}, false
	}
	return Winner{Rule: w.Rule.Block(), Counter: w.Counter.Block()}, true
}

// Matches holds the limits that apply to a request. The zero value is ready to use. Reuse a Matches to
// avoid allocations; [Table.Match] overwrites its contents.
type Matches struct {
	// Winners are sorted by precedence level, most specific first, and then in file order. Limits that
	// apply only under another interpretation of the path come last.
	Winners []Winner
	// Customer is whom the request is for.
	Customer customer.Customer
	// CompileLimit, if not nil, replaces [CompileCallerLimit] for requests that have their own limit. It can
	// cache the results, refuse limits, and round up a window that starts at the first request.
	CompileLimit func(l limit.CallerLimit, key string) (*CallerRule, error)

	counterNames []byte            // buffer for the winners' counter names
	formerName   []byte            // buffer for the hashed name of the client in a former cluster
	storeClient  customer.Customer // see Buffers
	renamed      *Matches          // the same limits under the hashed name, if the client is counted by both; else nil
	former       *Matches          // room for the same limits under a former name
	withEntry    *Matches          // room for the limits of an unverified address's entry
	entities     [2]entity         // copies of the client and the tier
	accountTier  entity            // a copy of the account's tier
	route        route.Route       // the parsed route, if a rule needed it
	candidates   []*rule           // the rules that could apply, in the order of their precedence
	chosen       []*rule           // those of one level that do apply
	sampling     bool              // the route is a sample of MatchAll, not the request's own
}

// Forget drops all references to rules and to the request, and keeps the buffers. Otherwise
// pooled Matches would keep replaced rules in memory.
func (m *Matches) Forget() {
	all := m.Winners[:cap(m.Winners)] // an earlier Match may have had more
	for i := range all {
		w := &all[i] // field by field: clearing a slice of one costs a call
		w.Rule, w.Missing, w.Counter, w.byAddress = nil, "", nil, nil
	}
	if cap(m.candidates) > 0 {
		clear(m.candidates[:cap(m.candidates)])
		clear(m.chosen[:cap(m.chosen)])
	}
	for i := range m.entities {
		if m.entities[i].exists() {
			m.entities[i] = entity{}
		}
	}
	if m.accountTier.exists() {
		m.accountTier = entity{}
	}
	m.route.Forget()
	m.Customer.Forget()
	m.storeClient.Forget()
	m.Winners, m.candidates = m.Winners[:0], m.candidates[:0]
	if m.former != nil {
		m.former.Forget()
	}
	if m.renamed != nil {
		m.renamed.Forget()
	}
	if m.withEntry != nil {
		m.withEntry.Forget()
	}
}

// keep takes counterNames with one more name appended, and returns that name.
func (m *Matches) keep(names []byte) counter.Name {
	start := len(m.counterNames)
	m.counterNames = names
	return slices.Clip(names[start:])
}

// Spell gives the winners of a request with this key the names that the cluster stores.
func (m *Matches) Spell(key string, spelling counter.Spelling) {
	var hashed []byte
	if spelling == counter.Linked {
		hashed = m.Customer.Hashed()
	}
	for i := range m.Winners {
		w := &m.Winners[i]
		names, hasKey := w.Counter.AppendForKey(m.counterNames, key, spelling, hashed)
		if hasKey {
			w.Counter = m.keep(names)
		}
	}
}

// Buffers lends the memory for a store's client and for a parsed route to a search in the lists.
func (m *Matches) Buffers() (*customer.Customer, *route.Route) { return &m.storeClient, &m.route }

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
