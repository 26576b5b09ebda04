package node

import (
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// spareTime is how long the last owner waits for a spare before it leaves.
const spareTime = 5 * time.Second

// stayingMembers returns the other members of this node's cluster that are not stopping.
func (n *Node) stayingMembers() []membership.Member {
	return slices.DeleteFunc(n.roster.WithUnseen(n.others()), func(m membership.Member) bool {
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
		if timing.Sleep(waiting, pollEvery) != nil {
			break
		}
	}
	return n.Drain(ctx)
}

// awaitsSpare reports whether no owner stays, and a smaller node or a second process has yet to become one.
func (n *Node) awaitsSpare() bool {
	if n.driver.Self().State != membership.Serving { // only a stand-in has counters left
		return false
	}
	isSpare := func(m membership.Member) bool {
		isSmaller := n.cfg.elastic() && m.Memory != 0 && int64(m.Memory)<<20 < n.cfg.Memory
		return m.Owner && (isSmaller || m.HomePort != 0)
	}
	staying := n.stayingMembers()
	return slices.ContainsFunc(staying, isSpare) && !slices.ContainsFunc(staying, membership.Member.Owns)
}
