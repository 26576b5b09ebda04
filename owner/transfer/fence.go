package transfer

import "github.com/ringlimit/ringlimit/owner"

// FenceAfter is how long a node decides without an answer from a witness. Gossip takes longer to
// declare the node dead, so the node stops before the others go on without it.
const FenceAfter = 1_000 * ms

// fence is what tells a node that it may have been replaced without noticing.
type fence struct {
	closed  bool
	times   int    // how often it closed because the node was paused or lost its peers
	epoch   uint64 // how often it has opened
	since   int64  // when it closed
	ticked  int64  // the latest tick: a paused process has none
	contact int64  // when the latest question left that a witness has answered

	// replaceableAt is when other nodes may begin to take over. It is 0 while the fence is open, and once it has passed.
	replaceableAt int64

	witnesses witnesses
}

// DecideUntil is until when this node may decide. When it has passed, no event may come
// before the next check, so a goroutine that decides has to compare.
func (c *Core) DecideUntil() int64 {
	switch {
	case c.fence.closed:
		return 0
	case c.Alone():
		longerRest := c.restingInterval() - restingEvery // must not count as a pause
		return c.fence.ticked + FenceAfter + longerRest
	}
	return min(c.fence.ticked, c.fence.contact) + FenceAfter
}

// Alone says that no process of a peer is known to run.
func (c *Core) Alone() bool {
	for i := range c.view.members {
		if m := &c.view.members[i]; m.ID != c.cfg.Self.ID && !m.gone(c.now) {
			return false
		}
	}
	return true
}

// at begins every event. It notices that time has passed without this node.
func (c *Core) at(now int64) {
	c.notePause(now)
	c.now = now
	if now > c.DecideUntil() {
		c.stop()
	}
	c.forgetIntactIfReplaceable()
}

// stop closes the fence because this node stood still or lost the others.
func (c *Core) stop() {
	if !c.fence.closed {
		c.fence.times++
		c.forgetZoneFences()
		c.close()
	}
}

// Suspended is the event that the machine stood still, clock and all. What
// others did meanwhile is not known.
func (c *Core) Suspended(now int64) {
	c.at(now)
	c.stop()
	c.forgetIntact()
	c.settle()
}

// close stops all deciding. All that this node holds is released: the owner, if it is
// another by now, may take it.
func (c *Core) close() {
	c.fence.replaceableAt = min(c.now, c.DecideUntil()) + quickestTakeover
	c.fence.closed, c.fence.since = true, c.now
	for p := range c.parts {
		pt := &c.parts[p]
		switch pt.phase {
		case owner.Released:
			pt.release.fenced = true
		case owner.Holding:
			c.freeze(p, release{doubt: true})
			if c.now < c.split.until {
				pt.interrupted = c.now
			}
		}
	}
	c.changed = true
	c.heartbeats.next = c.now
	c.arm(c.now)
}

// open begins again, after news from the others, or alone. What was released is acquired
// anew, from all, with the counters that are here.
func (c *Core) open() {
	c.fence.closed, c.fence.contact = false, c.now
	c.fence.replaceableAt = 0
	c.fence.epoch++
	for i := range c.view.members {
		c.view.members[i].missed = 0
	}
	if c.congested() {
		// A new record preempts news of this node's death, but makes work for every member.
		// If there is such news, the answers to Acquire bring it, and this node refutes it.
		c.changed = true
		return
	}
	c.offerMarkedReplicas()
	r := c.Self()
	r.Seq++
	c.declare(r)
}

// beat sends heartbeats when they are due. A node that is alone has nobody to lose.
func (c *Core) beat() {
	c.fence.ticked = c.now
	if c.Alone() {
		c.fence.contact = c.now
		if c.fence.closed {
			c.open()
		}
	}
	if c.now >= c.heartbeats.next {
		c.watchLinks()
		c.sendHeartbeats()
		c.noteSilentMembers()
		c.probeStalled()
		c.retryRefused()
	}
	c.arm(c.heartbeats.next)
}
