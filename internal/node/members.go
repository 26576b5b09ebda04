package node

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/ring"
)

// followMembers adopts the gossip's views, in their order, until ctx ends.
func (n *Node) followMembers(ctx context.Context) {
	for {
		select {
		case v := <-n.gossip.Load().Views():
			n.adopt(v)
			if v.Superseded(n.gossip.Load().Self()) {
				n.gossipAnew(ctx, v)
			}
		case <-n.ignored:
			n.giveUpName(ctx)
		case ip := <-n.readdress:
			n.moveToAddress(ctx, ip)
		case <-n.secrets.reconsider:
			n.adopt(*n.view.Load())
		case <-ctx.Done():
			return
		}
	}
}

// adopt tells all parts who is in the cluster. The pool comes first, because the driver sends
// messages to the members and publishes the ring before it returns. Connections are closed
// last, when the router does not use them any more.
func (n *Node) adopt(v membership.View) {
	if v.Superseded(n.self) && !n.superseded.Load() {
		n.rename()
	}
	n.chooseSecret(v.Members)
	n.noticeMerges(v)
	n.poolView.Store(&v)
	n.pool.SetMembers(v.Members)
	n.view.Store(&v)
	n.updateSharers()
	n.losses.SawMembers(v.Members)
	n.recorder.Members(n.id(), v) // while the driver still knows whether a missing member was draining
	n.showMembers()
	n.pool.Prune()
	n.rules.MembersChanged()
	n.historyKeeper.MembersChanged()
	n.logNames()
	n.adviseLargeFleet(len(v.Members))
	signal(n.listOutdated)
	signal(n.joiner.changed)
}

// hasLeft reports whether a member has announced that it drains, and has then vanished from gossip.
func (n *Node) hasLeft(m membership.Member) bool {
	g, view := n.gossip.Load(), n.poolView.Load()
	if g == nil || view == nil {
		return false
	}
	shown, isShown := view.Find(m.ID)
	return (!isShown || shown.Boot != m.Boot) && g.Drained(m)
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
	if m, known := n.poolView.Load().Find(id); known && !n.inCluster(m) {
		return nil
	}
	return peer
}

// announcement is what this node says of itself by gossip.
type announcement struct {
	state membership.State
	seq   uint64
}

// announce is called by the driver. A later announcement replaces one that was not
// gossiped yet.
func (n *Node) announce(state membership.State, seq uint64) {
	select {
	case <-n.announcements:
	default:
	}
	n.announcements <- announcement{state, seq}
}

// gossipAnnouncements gossips what the driver announces. That takes longer than the
// driver may wait.
func (n *Node) gossipAnnouncements(ctx context.Context) {
	for {
		select {
		case a := <-n.announcements:
			if err := n.gossip.Load().Announce(a.state, a.seq); err != nil {
				n.cfg.Logger.Debug("cannot announce this node's state to the other members", "state", a.state.String(), "error", err)
			}
		case <-ctx.Done():
			return
		}
	}
}
