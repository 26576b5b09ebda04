package forward

import (
	"slices"

	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/ring"
)

// A wholeRing is the ring of all owners. While this node's cluster moves to another cluster, the published ring is
// empty. This node drops each counter as soon as the new owner has it, so on_failure needs the whole ring to find
// out that a client has used up its limit.
type wholeRing struct {
	history fallback.History
	peer    func(membership.NodeID) Peer
}

// PublishWhole gives the router the ring of all owners. While clusters merge, [Router.Publish] gets a smaller ring, which
// may be empty. If it is empty, on_failure asks the owners in the whole ring whether they would deny a check.
// PublishWhole must not be called concurrently.
func (r *Router) PublishWhole(whole *ring.Ring, peer func(membership.NodeID) Peer) {
	var history fallback.History
	if previous := r.whole.Load(); previous != nil {
		history = previous.history
	}
	r.whole.Store(&wholeRing{history.With(whole, r.cfg.Now()), peer})
}

// nodesWithCopies returns the nodes that may have a copy of a partition, including its owner.
func (w *wholeRing) nodesWithCopies(partition int, now int64) []membership.NodeID {
	nodes := w.history.Nodes(partition, now, false)
	ownerNode := w.history.Owner(partition)
	if ownerNode == "" || slices.Contains(nodes, ownerNode) {
		return nodes
	}
	return append(nodes, ownerNode)
}
