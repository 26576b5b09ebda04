package node

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/node/budget"
	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/membership"
)

// All owners use only as much memory as the smallest has. So a node of an elastic cluster that would shrink the cluster
// stays a spare: it answers checks like a forwarder, and keeps the state Joining. It becomes an owner when so many larger
// owners have left, or so many spares have come, that the cluster is no longer better off without it.

// spareTime is how long the last owner waits for a spare before it leaves.
const spareTime = 5 * time.Second

// capacityKept compares a cluster in which the nodes with so much memory own counters with a cluster of only the larger
// owners. It returns the ratio of their capacities, and the number of larger owners. The ratio is 1 if there is no choice.
func capacityKept(memory uint16, others []membership.Member) (ratio float64, larger int) {
	smallest := uint16(math.MaxUint16) // of the larger owners
	for _, m := range others {
		if m.Owns() && m.Memory > memory {
			larger++
			smallest = min(smallest, m.Memory)
		}
	}
	if larger == 0 {
		return 1, 0
	}
	all := larger + 1
	for _, m := range others {
		if m.Owner && m.State != membership.Draining && m.Memory >= memory && m.Memory < smallest {
			all++
		}
	}
	return budget.Capacity(all, float64(memory)) / budget.Capacity(larger, float64(smallest)), larger
}

// capacityKept is the function of that name for this node.
func (n *Node) capacityKept() (ratio float64, larger int) {
	memory := n.cfg.derivedMemory
	if !n.cfg.elastic() || n.cfg.Forwarder || memory == 0 {
		return 1, 0
	}
	isLarger := func(m membership.Member) bool { return m.Memory > memory }
	if !slices.ContainsFunc(n.Members(), isLarger) {
		return 1, 0
	}
	return capacityKept(memory, n.stayingMembers())
}

// stayingMembers returns the other members of this node's cluster that are not stopping.
func (n *Node) stayingMembers() []membership.Member {
	return slices.DeleteFunc(n.faults.WithUnseen(n.others()), func(m membership.Member) bool {
		return m.State == membership.Draining || !n.cluster.InCluster(m) || n.driver.Draining(m)
	})
}

// inPlace reports whether this node has its partitions, and has passed on all other counters. The driver never says so
// of a spare, because a node that is joining has yet to get its partitions.
func (n *Node) inPlace() bool {
	return n.driver.InPlace() || n.joiner.IsSpare() && n.table.Stats().Counters == 0
}

// drainToSpare hands the counters of the last owner to the spares, which take a moment to notice that it drains.
func (n *Node) drainToSpare(ctx context.Context) error {
	if !n.awaitsSpare() {
		return nil
	}
	waiting, cancel := context.WithTimeout(ctx, spareTime)
	defer cancel()
	for n.awaitsSpare() {
		if wait.Sleep(waiting, joining.SearchEvery) != nil {
			break
		}
	}
	return n.Drain(ctx)
}

// awaitsSpare reports whether no owner stays, and a smaller node has yet to become one.
func (n *Node) awaitsSpare() bool {
	if !n.cfg.elastic() || n.driver.Self().State != membership.Serving { // only a stand-in has counters left
		return false
	}
	isSpare := func(m membership.Member) bool {
		return m.Owner && m.Memory != 0 && int64(m.Memory)<<20 < n.cfg.Memory
	}
	staying := n.stayingMembers()
	return slices.ContainsFunc(staying, isSpare) && !slices.ContainsFunc(staying, membership.Member.Owns)
}
