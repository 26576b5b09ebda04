// Package copies has the policy by which on_failure: local decides from the copies of a counter: which nodes it asks,
// how it combines their answers, and what it allows if none answers. The package has no clock and no network, so that
// the simulation can run it. forward/DESIGN.md explains the design.
package copies

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/ring"
)

const (
	// TakeoverTime is how long a new owner may need to collect a partition, unless the handoff is paced or waits for
	// a split to end.
	TakeoverTime = 5 * time.Second

	// keptRings is enough for a split in which the silent members leave the ring one by one.
	keptRings = 16
)

// A History has a node's current ring and the rings before it. A new ring moves no counters by itself, so the copies
// are where an earlier ring put them until the new owner has taken over. A History is immutable, and its zero value
// has no ring.
type History struct {
	current *ring.Ring
	earlier []earlierRing // oldest first
}

type earlierRing struct {
	*ring.Ring
	replacedAt int64
}

// With returns the history in which r is the current ring.
func (h History) With(r *ring.Ring, now int64) History {
	if h.current == nil || len(h.current.Nodes()) == 0 || h.current.Fingerprint() == r.Fingerprint() {
		return History{r, h.earlier}
	}
	kept := h.earlier[max(0, len(h.earlier)+1-keptRings):]
	return History{r, append(slices.Clone(kept), earlierRing{h.current, now})}
}

// Nodes returns the nodes that may have a copy of a partition, as indexes into the current ring. The owner is among
// them only if it may still be taking over. Delayed says that the takeover may still be going on, however old the ring is.
func (h History) Nodes(partition int, now int64, delayed bool) (nodes []int) {
	if h.current == nil || len(h.current.Nodes()) == 0 {
		return nil
	}
	add := func(node int) {
		if node >= 0 && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	owner := h.current.Owner(partition)
	add(h.current.PreferredStandby(partition))
	add(h.current.Standby(partition))
	for _, r := range h.earlier {
		if !delayed && now-r.replacedAt >= int64(TakeoverTime) {
			continue
		}
		formerOwner := h.indexOf(r.Ring, r.Owner(partition))
		if formerOwner != owner {
			add(owner)
			add(formerOwner)
			add(h.indexOf(r.Ring, r.PreferredStandby(partition)))
			add(h.indexOf(r.Ring, r.Standby(partition)))
		}
	}
	return nodes
}

// indexOf converts an index into an earlier ring to an index into the current ring. It returns -1 for no node.
func (h History) indexOf(earlier *ring.Ring, node int) int {
	if node < 0 {
		return -1
	}
	return h.current.Index(earlier.Nodes()[node])
}
