package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// Partition is a partition as one node sees it.
type Partition struct {
	Phase   owner.Phase       // None, too, where this node keeps a replica: see Copied
	Owner   membership.NodeID // who should hold it; empty when nobody serves
	Holder  membership.NodeID // who holds it, as far as this node has heard
	Standby membership.NodeID // where this node, which holds it, has its replica
	Copied  bool              // this node keeps the replica of another
	Seeded  bool              // Standby has a complete replica, in another zone if there is one
}

// Partition says how a partition stands here.
func (c *Core) Partition(p int) Partition {
	pt := &c.parts[p]
	s := Partition{pt.phase, c.view.owner(p), pt.holder, pt.replica.to, false, c.seeded(p)}
	switch {
	case pt.phase == owner.Replica:
		s.Phase, s.Copied = owner.None, true
	case pt.phase == owner.Acquiring:
		s.Copied = pt.before == owner.Replica
	}
	return s
}

// Lag is how many nanoseconds ago the oldest charge left that is under way to a
// standby and not acknowledged; 0 when there is none.
func (c *Core) Lag(now int64) (oldest int64) {
	for _, p := range c.unacked {
		for i := range c.ledgers[p].sent {
			oldest = max(oldest, now-c.ledgers[p].sent[i].left)
		}
	}
	return oldest
}

// Acquiring counts the partitions that this node owns and does not hold yet.
func (c *Core) Acquiring() (n int) {
	for p := range c.parts {
		if c.parts[p].phase != owner.Holding && c.view.owner(p) == c.cfg.Self.ID {
			n++
		}
	}
	return n
}

// Awaited lists the members, sorted, that keep this node from what it acquires:
// they have not answered, or answer "busy", or have not sent all that they have.
func (c *Core) Awaited() (ids []membership.NodeID) {
	for _, p := range c.rounds {
		r := c.parts[p].round
		for i := range r.sources {
			s := &r.sources[i]
			if !r.merging && (s.step == asking || s.step == pulling) && !slices.Contains(ids, s.node) {
				ids = append(ids, s.node)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// Progressed returns when an acquisition last received counters. It lies in the future during a planned pause.
func (c *Core) Progressed() int64 { return max(c.pulledAt, c.pullPacer.next) }

// Unguarded counts the partitions that this node holds and whose standby has no complete replica.
func (c *Core) Unguarded() (n int) {
	for p := range c.parts {
		if c.parts[p].phase == owner.Holding && !c.seeded(p) {
			n++
		}
	}
	return n
}

// Fenced says that this node has stood still or lost the others, and decides
// nothing until it has news of them.
func (c *Core) Fenced() bool { return c.fence.closed }

// Epoch rises whenever this node decides again after it had stopped because it may have
// been replaced.
func (c *Core) Epoch() uint64 { return c.fence.epoch }

// Closings counts how often that has begun. A lone node begins again in the very
// event that finds it has stood still, so that Fenced need not show it.
func (c *Core) Closings() int { return c.fence.times }

// Life is what a node knows of whether a member's process runs.
type Life struct {
	Boot  membership.BootID // of its latest run; 0: the member is not known
	Gone  bool              // it is dead by gossip, or refuses connections
	Heard int64             // when its latest message came
}

// Life tells of a member.
func (c *Core) Life(now int64, id membership.NodeID) Life {
	m := c.view.find(id)
	if m == nil {
		return Life{}
	}
	return Life{m.Boot, m.gone(now), m.heard}
}

// LinkStatus describes this node's broken links to living members.
type LinkStatus struct {
	Relayed     []membership.NodeID // the members that answer through other nodes
	Unreachable []membership.NodeID // the members that do not answer at all
	Withdrawn   bool                // this node stays out of the ring until its links work
}

// Links returns the state of this node's links. The lists are sorted.
func (c *Core) Links() LinkStatus {
	status := LinkStatus{Withdrawn: c.links.Withdrawn()}
	for i := range c.view.members {
		m := &c.view.members[i]
		switch {
		case m.State == Dead || !c.links.Broken(m.ID):
		case c.links.Relayed(c.now, m.ID):
			status.Relayed = append(status.Relayed, m.ID)
		case c.links.Lost(m.ID): // until then, it is more likely that the member has crashed or stalled
			status.Unreachable = append(status.Unreachable, m.ID)
		}
	}
	return status
}
