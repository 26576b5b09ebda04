package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// forgetAfter is how long a member is known to be dead. Names that come once
	// (a pod's) would pile up for ever.
	forgetAfter = 600_000 * ms
	// acceptDeadFor is how long after its death a member that is not known is still
	// recorded. It is so much less than forgetAfter because ages are a little different
	// everywhere, by the time on the way and by clocks that stood still: else nodes that have
	// forgotten a member would learn of it again from those that have not yet, with an age a
	// little too young, round and round.
	acceptDeadFor = forgetAfter / 2
	// ageEvery is how old the ages that are sent may be.
	ageEvery = 1_000 * ms
)

// age believes a record that says that a death is longer ago.
func (v *view) age(m *member, r Record, now int64) {
	sameDeath := m.State == Dead && r.State == Dead && r.Boot == m.Boot && r.Seq == m.Seq
	if sameDeath && r.died(now) < m.died {
		m.died = r.died(now)
		v.records = nil
	}
}

// died is when a dead member died, or forgetAfter ago if that is earlier.
func (r Record) died(now int64) int64 { return now - min(max(0, r.Age), forgetAfter) }

// list is the records to send. Nobody changes them.
func (v *view) list(now int64) []Record {
	if v.records == nil || now >= v.staleAt {
		v.staleAt, v.records = now+ageEvery, make([]Record, len(v.members))
		for i := range v.members {
			m := &v.members[i]
			if v.records[i] = m.Record; m.State == Dead {
				v.records[i].Age = now - m.died
			} else if now < m.youngUntil && !m.youthPresumed {
				v.records[i].YoungFor = m.youngUntil - now
				v.staleAt = now + youthPrecision
			}
		}
		v.sum = sum(v.records)
	}
	return v.records
}

// sumOf is the sum of what list returns.
func (v *view) sumOf(now int64) uint64 {
	v.list(now)
	return v.sum
}

// forget drops members that have been dead for long. If one of them lives after all, it is
// as if it came for the first time.
func (c *Core) forget() {
	long := func(m member) bool { return m.State == Dead && m.ID != c.cfg.Self.ID && c.now-m.died >= forgetAfter }
	for i := range c.view.members {
		if m := &c.view.members[i]; long(*m) {
			c.detach(m.ID)
			c.view.records = nil
		}
	}
	c.view.members = slices.DeleteFunc(c.view.members, long)
}

// detach forgets what the partitions remember of a node. It forgets this one as well, so that
// it cannot say any more whether it has passed on what it got.
func (c *Core) detach(id membership.NodeID) {
	for p := range c.parts {
		pt := &c.parts[p]
		delete(pt.taken, id)
		if pt.phase == owner.Released && pt.release.to == id {
			pt.release.doubt = true
		}
	}
}

// Reset is the event that this node moves to another cluster, which places counters differently. It
// starts over: its partitions are empty, it knows nobody, and it joins. The caller takes the counters
// out of the store before, and brings them back with Carry. Numbers continue, so that no late answer
// is taken for a new one.
func (c *Core) Reset(now int64) {
	c.at(now)
	for p := range c.parts {
		pt := &c.parts[p]
		if pt.round != nil {
			c.endRound(p)
		}
		c.retire(p)
		if pt.phase != owner.None {
			c.setPhase(p, owner.None)
		}
		*pt = partition{replica: pt.replica} // which says on what lists the partition is
	}
	c.view.members, c.view.records = []member{*c.me()}, nil
	c.gossip, c.fence.contact = membership.View{}, now
	c.links = newLinks(c.cfg)
	c.split.waryUntil = 0
	self := c.Self()
	self.State = membership.Joining
	self.Seq++
	c.declare(self)
	c.settle()
}
