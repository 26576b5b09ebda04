package merging

import (
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
	"github.com/ringlimit/ringlimit/ring"
)

const (
	// longestMerge bounds a merge whose end cannot be confirmed. It leaves time for a paced handoff.
	longestMerge = time.Duration(transfer.LongestPacing) + 10*time.Second
	// longestArrival is the same bound after this node has carried its counters to another seed. It is short,
	// because on_failure decides meanwhile.
	longestArrival = 5 * time.Second
	// familiarFor is how long a member that gossip has dropped can return without starting a merge.
	familiarFor = 10 * time.Minute
)

// A merger chooses the ring by which this node sends its checks, settles and fallback reports.
//
// A member that joins decides nothing until it has acquired the counters. But a member of another cluster already
// holds its partitions, and would count this cluster's clients from zero. So during a merge, the ring has only the
// owners of this node's former cluster. They decide until they have handed off, and then redirect to the new owner.
// A node that has moved to another seed can no longer use its former owners, so its ring is empty.
type merger struct {
	params ring.Params
	begun  chan struct{} // signals that a merge has begun

	mu       sync.Mutex
	familiar map[membership.NodeID]familiarRun // the members that cannot have counted apart from this node's cluster
	latest   *ring.Ring                        // the latest result of route
	current  *merge                            // nil if there is no merge
}

// A familiarRun is the run of a member that belongs to this node's cluster.
type familiarRun struct {
	boot         membership.BootID
	missingSince time.Time // zero while gossip shows the member
}

// A merge lasts from the meeting of two clusters until all counters have reached their new owners.
type merge struct {
	former []membership.NodeID // the owners of this node's former cluster
	moved  bool                // this node or one of those owners has taken another seed
	until  time.Time           // guarded by merger.mu
}

func newMerger(params ring.Params, nobody *ring.Ring) *merger {
	return &merger{params: params, begun: make(chan struct{}, 1), familiar: map[membership.NodeID]familiarRun{}, latest: nobody}
}

// see records the members that gossip shows. A new member becomes familiar unless mayHaveCounted is true for it.
func (g *merger) see(now time.Time, v membership.View, mayHaveCounted func(membership.Member) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for id, run := range g.familiar {
		switch {
		case run.missingSince.IsZero():
			g.familiar[id] = familiarRun{run.boot, now}
		case now.Sub(run.missingSince) > familiarFor:
			delete(g.familiar, id)
		}
	}
	for _, m := range v.Members {
		if g.familiar[m.ID].boot == m.Boot || !mayHaveCounted(m) {
			g.familiar[m.ID] = familiarRun{boot: m.Boot}
		} else {
			delete(g.familiar, m.ID)
		}
	}
}

// route returns the ring for this node's calls, given the ring of all owners. An unfamiliar owner begins a merge.
func (g *merger) route(now time.Time, all *ring.Ring) *ring.Ring {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current == nil && slices.ContainsFunc(all.Nodes(), g.isStranger) {
		former := slices.DeleteFunc(slices.Clone(g.latest.Nodes()), g.isStranger)
		g.begin(&merge{former: former, until: now.Add(longestMerge)})
	}
	g.latest = g.choose(all)
	return g.latest
}

func (g *merger) isStranger(id membership.NodeID) bool {
	_, isFamiliar := g.familiar[id]
	return !isFamiliar
}

func (g *merger) begin(m *merge) {
	g.current = m
	timing.Signal(g.begun)
}

func (g *merger) choose(all *ring.Ring) *ring.Ring {
	switch {
	case g.current == nil:
		return all
	case g.current.moved:
		return g.narrow(all, nil)
	}
	remaining := slices.DeleteFunc(slices.Clone(g.current.former), func(id membership.NodeID) bool { return all.Index(id) < 0 })
	if len(remaining) == 0 {
		return all
	}
	return g.narrow(all, remaining)
}

// narrow returns the ring of some of the owners in all.
func (g *merger) narrow(all *ring.Ring, owners []membership.NodeID) *ring.Ring {
	if slices.Equal(owners, g.latest.Nodes()) {
		return g.latest
	}
	narrowed, err := ring.New(g.params, owners)
	if err != nil { // the larger ring was built with the same parameters
		return all
	}
	return narrowed.WithZones(func(id membership.NodeID) string { return all.Zone(all.Index(id)) })
}

// beginMove begins the merge of a node that is about to take another seed. It replaces any other merge.
func (g *merger) beginMove(now time.Time, former []membership.NodeID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.begin(&merge{former: former, moved: true, until: now.Add(longestMerge)})
}

// expectMove begins the merge of a node whose cluster has begun to move to another seed, unless the node is moving too.
func (g *merger) expectMove(now time.Time, moved []membership.NodeID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current == nil || !g.current.moved {
		g.begin(&merge{former: moved, moved: true, until: now.Add(longestArrival)})
	}
}

// endBy limits the time of the current merge.
func (g *merger) endBy(until time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current != nil {
		g.current.until = until
	}
}

// pending returns the current merge, or nil, and the time at which it ends at the latest.
func (g *merger) pending() (m *merge, until time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current == nil {
		return nil, time.Time{}
	}
	return g.current, g.current.until
}

// end ends a merge, unless another has replaced it. The given members are now in this node's cluster.
func (g *merger) end(m *merge, members []transfer.Record) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current != m {
		return
	}
	g.current = nil
	for _, r := range members {
		g.familiar[r.ID] = familiarRun{boot: r.Boot}
	}
}
