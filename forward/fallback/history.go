package fallback

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/membership"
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

// IsNew reports whether the ring has changed so recently that a new owner may still be taking over.
func (h History) IsNew(now int64) bool {
	return len(h.earlier) > 0 && h.earlier[len(h.earlier)-1].isRecent(now)
}

func (r earlierRing) isRecent(now int64) bool { return now-r.replacedAt < int64(TakeoverTime) }

// Owner returns the owner of a partition, or "" if there is none.
func (h History) Owner(partition int) membership.NodeID {
	if h.current == nil {
		return ""
	}
	return h.current.OwnerID(partition)
}

// Standbys returns the nodes at which the owner may keep its replica. There are two if the owner is young, because it
// uses the usual standby while the older nodes are short of memory.
func (h History) Standbys(partition int) []membership.NodeID {
	if h.Owner(partition) == "" {
		return nil
	}
	return h.withStandbys(nil, h.current, partition)
}

// Nodes returns the nodes of the current ring that may have a copy of a partition. The owner is among them only if it
// may still be taking over. Delayed says that the takeover may still be going on, however old the ring is.
func (h History) Nodes(partition int, now int64, delayed bool) []membership.NodeID {
	owner := h.Owner(partition)
	if owner == "" {
		return nil
	}
	nodes := h.Standbys(partition)
	for _, r := range h.earlier {
		formerOwner := r.OwnerID(partition)
		if formerOwner != owner && (delayed || r.isRecent(now)) {
			nodes = h.with(nodes, owner)
			nodes = h.with(nodes, formerOwner)
			nodes = h.withStandbys(nodes, r.Ring, partition)
		}
	}
	return nodes
}

func (h History) withStandbys(nodes []membership.NodeID, r *ring.Ring, partition int) []membership.NodeID {
	nodes = h.with(nodes, r.Node(r.PreferredStandby(partition)))
	return h.with(nodes, r.Node(r.Standby(partition)))
}

// with adds a node to a set, if the node is in the current ring.
func (h History) with(nodes []membership.NodeID, node membership.NodeID) []membership.NodeID {
	if h.current.Index(node) < 0 || slices.Contains(nodes, node) {
		return nodes
	}
	return append(nodes, node)
}
