package forward

import (
	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/ring"
)

// none is the index of no node.
const none = -1

// routes is a ring and the ways to its nodes. It is immutable, except for the contents of redirects.
type routes struct {
	ring    *ring.Ring        // nil before the first one is published
	id      membership.NodeID // this node's, in the ring or not
	self    int               // index in the ring's nodes; none when this node owns nothing
	peers   []Peer            // by index; nil for self, and where the way is not known
	peer    func(membership.NodeID) Peer
	empty   int64 // since when nobody has owned anything; 0: somebody does
	history fallback.History

	redirects redirects
}

func newRoutes(rg *ring.Ring, self membership.NodeID, peer func(membership.NodeID) Peer) *routes {
	t := &routes{ring: rg, id: self, self: rg.Index(self), peers: make([]Peer, len(rg.Nodes())), peer: peer}
	t.redirects = make(redirects, rg.Partitions())
	for i, id := range rg.Nodes() {
		if i != t.self {
			t.peers[i] = peer(id)
		}
	}
	return t
}

// locate finds the partition of a hash and its owner: none if there is none.
func (t *routes) locate(hash uint64) (partition, to int) {
	if t.ring == nil {
		return 0, none
	}
	partition = t.ring.Partition(hash)
	return partition, t.ring.Owner(partition)
}

// peerOf is the node that a hint names. It need not be in the ring: a node that is
// leaving holds its counters until others have taken them. nil: its address is not
// known, or it is this very node.
func (t *routes) peerOf(id membership.NodeID) Peer {
	if id == t.id {
		return nil
	}
	if i := t.ring.Index(id); i != none {
		return t.peers[i]
	}
	return t.peer(id)
}

// ownerOf fills in where a call's counter lies, and returns the index of its owner.
func (r *Router) ownerOf(t *routes, c *owner.Call) (to int) {
	c.ID = r.cfg.Seed.ID(c.Counter)
	c.Partition, to = t.locate(c.ID.Hi)
	return to
}

// answered stands among the owners for a call that nobody has to be asked for.
const answered = none - 1

// locate finds a call's owner, and answers the call into v if a lease admits it, or the deny cache knows the
// answer, or it is a refund that need not wait for the owner. A lease comes first: its units are this node's, whatever
// the owner has left. While this node moves to another cluster, a Take has no other node as its owner; see SetMoving.
func (r *Router) locate(now int64, t *routes, c *owner.Call, v *limit.Verdict) (to int) {
	to = r.ownerOf(t, c)
	c.FailsClosed = c.Rule.OnFailure == limit.FailDeny && !c.Rule.Shadow
	c.Check = 0 // the caller may have used the call before
	if c.Mode == algorithm.Refund && r.answerRefund(now, c, v) {
		return answered
	}
	if c.Claim != nil && c.Claim.Lasts <= 0 {
		r.forgetInUse(now, c)
	}
	if to == none || to == t.self || !usesDenyCache(c) {
		return to
	}
	if r.moving.Load() { // read before carriedUntil, which is set just before the move ends
		return none
	}
	if r.hasCarried(now) && r.deniedByCarried(now, c, v) {
		return answered
	}
	if c.Claim != nil { // only the owner knows who is next
		return to
	}
	if r.leases != nil && c.Hold.Kind == algorithm.NoHold && r.leases.Take(now, c, v) || r.denied.find(now, c, v) {
		v.Rule = c.Rule.Public()
		return answered
	}
	return to
}
