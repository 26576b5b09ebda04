package gossip

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/logging/logonce"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// A node is outdated if its level is below Config.MinLevel. Such a node cannot tell that it is outdated, and
// would give counters to any node that it hears of. So it is not enough to ignore it: it must not hear of us.
//
//   - The gate reads a caller's member list before memberlist answers with ours.
//   - Before this node joins an address, it asks for the member list there without sending its own.
//   - The delegate ignores an outdated node that a member of the previous release has let in.

// Outdated is a node that was turned away because its level is below Config.MinLevel.
type Outdated struct {
	membership.Member
	// Seen is when this node last heard that the outdated node is running.
	Seen time.Time
}

// Outdated returns the outdated nodes that were seen in the last minute, sorted by name. It leaves out a node
// that has been upgraded and is a member now.
func (g *Gossip) Outdated() []Outdated { return g.outdated.recent(time.Now()) }

const (
	// outdatedLasts is how long an outdated node is reported. Such a node tries to join every few seconds.
	outdatedLasts = time.Minute
	// maxOutdated bounds the memory for outdated nodes.
	maxOutdated = 256
)

// outdatedNodes finds and remembers the nodes that are below the minimum level.
type outdatedNodes struct {
	minLevel uint8
	roster   *roster
	log      *slog.Logger
	logged   logonce.Lines

	mu     sync.Mutex
	byName map[membership.NodeID]Outdated
}

func newOutdatedNodes(cfg *Config, r *roster) *outdatedNodes {
	return &outdatedNodes{minLevel: cfg.MinLevel, roster: r, log: cfg.Logger, byName: map[membership.NodeID]Outdated{}}
}

// turnAway reports whether any of the nodes is outdated. It logs and remembers those that are.
func (o *outdatedNodes) turnAway(now time.Time, nodes ...membership.Member) (found bool) {
	for _, m := range nodes {
		if level.Has(m.Level, o.minLevel) {
			continue
		}
		found = true
		o.remember(Outdated{m, now})
		if o.logged.IsNew(m.Gossip, now) {
			o.log.Error("turned away a node that "+errOutdated.text, "peer", string(m.Name()), "address", m.Gossip)
		}
	}
	return found
}

// refuseCaller reports whether a caller with this member list must not get our list. A caller that knows one of
// our members is in our cluster already, and needs the exchange even if it has let an outdated node in.
func (o *outdatedNodes) refuseCaller(now time.Time, list []membership.Member) bool {
	return o.turnAway(now, list...) && !slices.ContainsFunc(list, o.roster.has)
}

func (o *outdatedNodes) remember(node Outdated) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.forgetOld(node.Seen)
	if _, known := o.byName[node.Name()]; known || len(o.byName) < maxOutdated {
		o.byName[node.Name()] = node
	}
}

// forgetOld drops the nodes that have not been seen for a while. The caller holds o.mu.
func (o *outdatedNodes) forgetOld(now time.Time) {
	maps.DeleteFunc(o.byName, func(_ membership.NodeID, node Outdated) bool { return now.Sub(node.Seen) >= outdatedLasts })
}

func (o *outdatedNodes) recent(now time.Time) []Outdated {
	o.mu.Lock()
	o.forgetOld(now)
	nodes := slices.Collect(maps.Values(o.byName))
	o.mu.Unlock()
	if len(nodes) == 0 {
		return nil
	}
	members := o.roster.view().Members
	nodes = slices.DeleteFunc(nodes, func(node Outdated) bool {
		return slices.ContainsFunc(members, func(m membership.Member) bool { return m.Name() == node.Name() && m.Boot > node.Boot })
	})
	slices.SortFunc(nodes, func(a, b Outdated) int { return cmp.Compare(a.Name(), b.Name()) })
	return nodes
}
