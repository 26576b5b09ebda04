package node

import (
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/ring"
)

// membersChanged tells all parts who is in the cluster. Connections are closed last, when the router
// does not use them any more.
func (n *Node) membersChanged(v membership.View) {
	n.updateSharers()
	n.losses.SawMembers(v.Members)
	n.recorder.Members(n.id(), v) // while the driver still knows whether a missing member was draining
	n.showMembers()
	n.pool.Prune()
	n.rules.MembersChanged()
	n.historyKeeper.MembersChanged()
	n.logNames()
	n.adviseLargeFleet(len(v.Members))
	n.files.Review()
	signal(n.joiner.changed)
}

// signal wakes the reader of c, unless it is to wake up anyway.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// publish is called by the driver, under its lock and so in order.
func (n *Node) publish(all *ring.Ring) {
	n.router.PublishWhole(all, n.pool.Peer)
	r := n.merger.route(time.Now(), all)
	n.router.Publish(r, n.id(), func(id membership.NodeID) forward.Peer {
		if r.Index(id) < 0 {
			return n.hintedPeer(id)
		}
		return n.pool.Peer(id)
	})
	n.planMemory(all)
}

// zonesOf returns the zones of a ring's members. It leaves out the members that gossip does not show, because
// their zones are unknown.
func zonesOf(r *ring.Ring, v *membership.View) []string {
	if v == nil {
		return nil
	}
	var zones []string
	for _, m := range v.Members {
		if r.Index(m.ID) >= 0 {
			zones = append(zones, m.Zone)
		}
	}
	return zones
}

// hintedPeer returns the peer for a node that is not on the ring but is named in a hint. It returns nil if that node
// is in another cluster. When two clusters merge, a peer that has already moved sends hints to the other cluster's
// owners, which may not have received the counters yet. A call that was under way while this node moved must not
// follow such a hint either.
func (n *Node) hintedPeer(id membership.NodeID) forward.Peer {
	if m, _ := n.merger.pending(); m != nil && m.moved {
		return nil
	}
	peer := n.pool.Peer(id) // first, so that poolView is at least as new
	if m, known := n.roster.NextView().Find(id); known && !n.inCluster(m) {
		return nil
	}
	return peer
}
