package transfer

import "github.com/ringlimit/ringlimit/owner"

// A holder's counters are intact since some time if they contain every charge that any node has counted since then. The
// holder needs to know that time for the refund of a charge that no owner has confirmed. A replica may lack such a
// charge, and the refund would then give back another request's cost.
//
// The time moves with the counters, as long as each holder continues from the final count of the previous holder.

// quickestTakeover is the least time after a node's last decision until a peer takes over without a handoff.
const quickestTakeover = 1_000 * ms

// intactFor returns [Answer].IntactFor for a partition that this node has released.
func (c *Core) intactFor(p int) int64 {
	since := c.parts[p].intactSince
	if since == 0 {
		return 0
	}
	return max(1, c.now-since)
}

// noteIntact records what a source says about the counters that it has released.
func (c *Core) noteIntact(part *Answer, s *source) {
	s.intactSince = 0
	if part.IntactFor > 0 {
		s.intactSince = c.now - part.IntactFor // the time in transit makes this later, which is the safe side
	}
}

// intactSinceAfter returns since when the counters of a completed acquisition are intact. If they come from several
// holders, the merge can have absorbed the charges of one holder, so only the charges from now on are certain.
func (c *Core) intactSinceAfter(pt *partition, r *round) int64 {
	holders, since := 0, int64(0)
	if pt.before == owner.Released {
		holders++
		since = pt.intactSince
	}
	for i := range r.sources {
		s := &r.sources[i]
		if s.status != Held || s.taken {
			continue
		}
		holders++
		since = 0
		if s.whole {
			since = s.intactSince
		}
	}
	if holders != 1 || since == 0 {
		return c.now
	}
	return since
}

// forgetIntactIfPassedOn is called before released counters are used again. Their recipient is gone without an answer,
// and may have decided with them.
func (pt *partition) forgetIntactIfPassedOn() {
	if pt.release.to != "" {
		pt.intactSince = 0
	}
}

// forgetIntactIfReplaceable notices that the fence has been closed for long enough for a takeover.
func (c *Core) forgetIntactIfReplaceable() {
	if c.fence.replaceableAt != 0 && c.now >= c.fence.replaceableAt {
		c.forgetIntact()
	}
}

// forgetIntact is called while the fence is closed, when other nodes may have decided for any partition.
func (c *Core) forgetIntact() {
	c.fence.replaceableAt = 0
	for p := range c.parts {
		c.parts[p].intactSince = 0
	}
}
