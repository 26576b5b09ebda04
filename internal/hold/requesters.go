package hold

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

const (
	// goneAfter is how long a requester has to be silent that is known to be gone. Gossip alone may be wrong.
	goneAfter = 300 * time.Millisecond
	// deafAfter is how long any requester may be silent.
	deafAfter = 5 * time.Second
	// beatsCount is how long after a report a requester's heartbeats show that it is alive. When a link comes back, they
	// arrive at once, and the next report may take seconds. They cannot count for ever: a requester without holds
	// does not report.
	beatsCount = 4 * time.Second
	// forgetAfter is how long it is remembered which node a silent requester is.
	forgetAfter = 3 * owner.RepeatSettle
)

// Requesters is what an owner knows of the nodes that hold something. It is safe for concurrent use.
type Requesters struct {
	table *owner.Table

	mu    sync.Mutex
	known map[uint64]run
}

// run is a requester, as its reports have shown it.
type run struct {
	node  membership.NodeID
	boot  membership.BootID
	heard int64
}

// NewRequesters makes the Requesters of a table's counters.
func NewRequesters(table *owner.Table) *Requesters {
	return &Requesters{table: table, known: map[uint64]run{}}
}

// Receive takes a report of that run of a node, and returns the partitions whose lists it is to send.
func (h *Requesters) Receive(now int64, node membership.NodeID, boot membership.BootID, r *Report) (differing []int) {
	h.mu.Lock()
	h.known[r.Requester] = run{node, boot, now}
	h.mu.Unlock()
	if r.Lists == nil {
		return h.table.CompareHolds(now, r.Requester, r.Sums)
	}
	for i := range r.Lists {
		h.table.Reconcile(now, r.Requester, &r.Lists[i])
	}
	return nil
}

// Share is what one node holds of a counter.
type Share struct {
	Node   membership.NodeID // empty: it has not reported yet
	Holds  int64
	Units  int64
	Oldest time.Duration // the age of its oldest hold
}

// Holding is which nodes hold some of a counter.
type Holding struct{ Shares []Share }

// Shares says which nodes hold some of a counter, sorted by name.
func (h *Requesters) Shares(now int64, partition int, id owner.ID) []Share {
	holds, byRequester := h.table.HoldsOf(partition, now, id), map[uint64]Share{}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, held := range holds {
		s := byRequester[held.Requester]
		byRequester[held.Requester] = Share{h.known[held.Requester].node, s.Holds + 1, s.Units + held.Units, max(s.Oldest, held.Age)}
	}
	return slices.SortedFunc(maps.Values(byRequester), func(a, b Share) int { return cmp.Compare(a.Node, b.Node) })
}

// Tend lets holds lapse, and ends those of requesters that have a later run; that are gone and have said nothing for a
// moment; or that have said nothing, or not reported, for long.
func (h *Requesters) Tend(now int64, life func(now int64, id membership.NodeID) transfer.Life) {
	h.mu.Lock()
	maps.DeleteFunc(h.known, func(_ uint64, r run) bool { return now-r.heard > int64(forgetAfter) })
	known := maps.Clone(h.known)
	h.mu.Unlock()
	lives := make(map[uint64]transfer.Life, len(known))
	for requester, r := range known { // before a partition is locked
		lives[requester] = life(now, r.node)
	}
	h.table.TendHolds(now, func(requester uint64) (heard int64, patience time.Duration) {
		r, reported := known[requester]
		switch l := lives[requester]; {
		case reported && l.Boot > r.boot:
			return r.heard, 0
		case reported && l.Boot == r.boot && l.Gone:
			return max(r.heard, l.Heard), goneAfter
		case reported && l.Boot == r.boot:
			return max(r.heard, min(l.Heard, r.heard+int64(beatsCount))), deafAfter
		}
		return r.heard, deafAfter
	})
}
