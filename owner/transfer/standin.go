package transfer

import "github.com/ringlimit/ringlimit/membership"

// yieldAfter is how long a stand-in serves beside an owner with a higher name before it drains
// again. If that owner were a stand-in as well, it would have yielded by then.
const yieldAfter = 500 * ms

// successorWait is how long a stand-in that steps down waits for another node to stand in.
const successorWait = 500 * ms

// standIn is the state of a node that is stopping. Such a node serves again whenever no other
// owner does, so that a cluster whose nodes all stop at once still has a node that decides.
type standIn struct {
	stopping bool  // Drain was called
	willing  bool  // the node serves when no other owner does
	yieldAt  int64 // when it drains to an owner with a higher name; 0: no such owner serves
	resumeAt int64 // when it serves again unless a successor does; 0: it is not stepping down
}

// Drain is the event that this node begins to stop. It gives its partitions away. If it was
// serving, it stands in while no other owner serves, until StayAsIs or Resign is called.
func (c *Core) Drain(now int64) {
	if c.standIn.stopping {
		return
	}
	self := c.Self()
	c.standIn = standIn{stopping: true, willing: self.owns()}
	c.Become(now, membership.Draining)
}

// StayAsIs is the event that this node is about to leave, so that it is too late to take
// partitions over or to give them away. A stand-in decides until the end.
func (c *Core) StayAsIs() { c.standIn.willing, c.standIn.resumeAt = false, 0 }

// StepDown is the event that a stand-in should not be the last node, because its disk fails. It
// drains, so that another node that is stopping stands in. If one does, this node never stands in
// again. Otherwise it serves again after a moment.
func (c *Core) StepDown(now int64) {
	c.at(now)
	if c.standIn.willing && c.StandsIn() {
		c.standIn.resumeAt = c.now + successorWait
		c.switchTo(membership.Draining)
	}
	c.settle()
}

// Resign is the event that a stand-in cannot wait any longer for the other nodes that stop. It
// drains, so that one of them stands in.
func (c *Core) Resign(now int64) {
	c.standIn.willing = false
	c.Become(now, membership.Draining)
}

// StandsIn reports whether this node serves although it is stopping.
func (c *Core) StandsIn() bool { return c.standIn.stopping && c.Self().owns() }

// StandsInFor lists the other members that are stopping, if this node decides for them.
func (c *Core) StandsInFor() []Record {
	if !c.StandsIn() {
		return nil
	}
	var draining []Record
	for i := range c.view.members {
		m := &c.view.members[i]
		if m.State == membership.Draining && !m.gone(c.now) {
			draining = append(draining, m.Record)
		}
	}
	return draining
}

// reviewStandIn makes a stopping node serve or drain. It runs before the ring is rebuilt, so that
// the node never routes checks by an empty ring. Several nodes may begin to stand in at the same
// moment; the one with the lowest name remains.
func (c *Core) reviewStandIn() {
	s := &c.standIn
	if !s.willing {
		return
	}
	other := c.firstOtherOwner()
	serves := c.Self().owns()
	if other == "" || !serves {
		s.yieldAt = 0
	}
	switch {
	case s.resumeAt != 0 && other != "":
		c.StayAsIs()
	case s.resumeAt != 0 && c.now < s.resumeAt:
	case other == "" && !serves:
		s.resumeAt = 0
		c.switchTo(membership.Serving)
	case other == "" || !serves:
	case other < c.cfg.Self.ID || s.yieldAt != 0 && c.now >= s.yieldAt:
		c.switchTo(membership.Draining)
	case s.yieldAt == 0:
		s.yieldAt = c.now + yieldAfter // ticks come often enough to notice
	}
}

// firstOtherOwner returns the lowest name among the other owners that serve, or "".
func (c *Core) firstOtherOwner() membership.NodeID {
	for i := range c.view.members {
		m := &c.view.members[i]
		if m.ID != c.cfg.Self.ID && m.owns() && !m.gone(c.now) {
			return m.ID
		}
	}
	return ""
}

// switchTo changes this node's state, and tells all members at once.
func (c *Core) switchTo(state membership.State) {
	r := c.Self()
	r.State = state
	r.Seq++
	c.standIn.yieldAt = 0
	c.declare(r)
	c.tellAll()
}
