package node

import (
	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/ring"
)

// membersChanged tells all parts who is in the cluster. Connections are closed last, when the router
// does not use them any more.
func (n *Node) membersChanged(v membership.View) {
	n.sharers.Update()
	n.gatherer.Witness.SawMembers(v.Members)
	n.recorder.Members(n.id(), v) // while the driver still knows whether a missing member was draining
	n.cluster.ShowMembers()
	n.pool.Prune()
	n.rules.MembersChanged()
	n.historyKeeper.MembersChanged()
	n.logNames()
	n.adviseLargeFleet(len(v.Members))
	n.files.Review()
	n.joiner.MembersChanged()
}

// publish is called by the driver, under its lock and so in order.
func (n *Node) publish(all *ring.Ring) {
	if n.namesLackUsage() {
		n.cluster.Publish(n.nobody)
	} else {
		n.cluster.Publish(all)
	}
	n.openRequests.WakeAll()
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

// adviseLargeFleet recommends a separate cluster, once, if this node is one of a service's many instances.
func (n *Node) adviseLargeFleet(members int) {
	if n.cfg.Instance != nil && members >= watch.LargeFleet && n.fleetAdvice.IsNew() {
		n.cfg.Logger.Info("this cluster is large for embedded nodes", "members", members, "advice", watch.LargeFleetAdvice)
	}
}

// sharingNode implements sharers.Node.
type sharingNode struct{ node *Node }

func (s sharingNode) Expected() int        { return s.node.joiner.Progress().Parts }
func (s sharingNode) SetSharers(count int) { s.node.router.SetMembers(count) }

func (s sharingNode) Members() (members int, inSplitWait bool) {
	n := s.node
	return len(n.roster.WithMissing(n.Members()).Members), n.driver.Network().Waits()
}
