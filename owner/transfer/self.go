package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

// A node that is declared dead so often within that time waits before it serves
// again, each time twice as long, or its counters would never rest.
const (
	deathsToHold = 3
	deathSpan    = 300_000 * ms
	holdDown     = 10_000 * ms
	maxHolds     = 5 // doublings
	// oneDeath is how long several members may take to declare the same death. To declare
	// another, after the node has refuted, takes gossip longer.
	oneDeath = 1_500 * ms
)

// damping keeps a node that was declared dead again and again from serving for a while.
type damping struct {
	deaths []int64 // when it was declared dead, lately
	latest int64   // when the latest of them was; 0: never
	holds  int     // how often it was held down
	until  int64   // until then it stays joining; 0 when it does not
}

// Found says that another node serves that owns partitions: this one joins it.
func (c *Core) Found() bool { return c.firstOtherOwner() != "" }

// Exchange is the event that this node is to begin beside these members, if nobody serves.
// Whom it does not know by then, it does not ask for counters. So it asks everybody at once
// whom they know.
func (c *Core) Exchange(now int64, beside []Record) {
	c.at(now)
	c.learn(beside)
	c.heartbeats.next = now
	c.heartbeats.exchanged = now
	c.arm(now)
	c.settle()
}

// Exchanged says that every member that this node knows has told it since then whom it knows.
func (c *Core) Exchanged(since int64) bool {
	for i := range c.view.members {
		if m := &c.view.members[i]; m.ID != c.cfg.Self.ID && !m.gone(c.now) && m.told < since {
			return false
		}
	}
	return true
}

// Become is the event that this node enters another state: it has seen the
// members and serves, or it drains.
func (c *Core) Become(now int64, s membership.State) {
	c.steppedBack = false
	c.at(now)
	if s == membership.Serving && now < c.damping.until {
		return
	}
	c.links.CancelWithdrawal()
	r := c.Self()
	r.State, c.damping.until = s, 0
	r.Seq++
	c.declare(r)
	c.settle()
}

// StepBack is the event that this node goes back to joining for a long time. It gives up its replicas too, which
// would only grow stale.
func (c *Core) StepBack(now int64) {
	c.Become(now, membership.Joining)
	c.steppedBack = true
}

// Depart is the event that this node says goodbye by gossip: it has given away what
// it had. Those who hear of it take it for dead, and it does not refute. Nobody would
// be left to notice that what it says of itself is its last word.
func (c *Core) Depart(now int64) {
	c.at(now)
	c.departed = true
	c.markStopped(c.me())
	c.tellAll()
	c.settle()
}

// declare changes this node's own record. Gossip goes on showing a stand-in as draining, because
// other nodes must not count on it to stay; they get its later record with the core's messages.
func (c *Core) declare(r Record) {
	c.view.put(r, c.now)
	c.changed = true
	if r.owns() && c.me().youngUntil == 0 {
		c.beginYouth()
	}
	if !c.standIn.stopping || r.State == membership.Draining {
		c.do(Announce{r})
	}
}

// refute answers what others say of this node: dead, or what it never said.
func (c *Core) refute(r Record) {
	self := c.Self()
	if r.Boot != self.Boot {
		if r.State == Dead {
			c.noteLaterRun(r)
		}
		return // a later run under this node's name; see Members and GiveUpName
	}
	if r.State == Dead {
		if c.departed {
			return
		}
		self.State = c.damped(self.State)
		for p := range c.parts {
			c.offerSkipped(p)
		}
	}
	self.Seq = r.Seq + 1
	c.declare(self)
}

// damped is the state to return in after this node was declared dead: joining, for a while,
// when that happens again and again.
func (c *Core) damped(s membership.State) membership.State {
	d := &c.damping
	if d.latest != 0 && c.now-d.latest < oneDeath {
		return s
	}
	d.latest = c.now
	d.deaths = slices.DeleteFunc(d.deaths, func(at int64) bool { return c.now-at >= deathSpan })
	d.deaths = append(d.deaths, c.now)
	if len(d.deaths) < deathsToHold || s != membership.Serving || c.standIn.stopping {
		return s
	}
	d.until = c.now + holdDown<<min(d.holds, maxHolds)
	d.holds++
	d.deaths = nil
	c.arm(d.until)
	return membership.Joining
}

// rename has this node go on as another member, for a later run has taken its name. The
// others take what this node holds for what the later run held. So it counts as released,
// and is acquired anew from everybody.
func (c *Core) rename() {
	if !c.fence.closed {
		c.close()
	}
	c.forgetIntact()
	r := c.Self()
	c.view.drop(r.ID)
	r.ID = membership.Member{ID: r.ID, Boot: r.Boot}.Rename().ID
	c.cfg.Self.ID = r.ID
	c.later = Record{}
	r.Seq++
	c.declare(r)
}

// remindedFor is how long it counts that somebody remembers a later run. Each heartbeat of this
// node reminds them, until they have forgotten that run.
const remindedFor = 1_000 * ms

func (c *Core) noteLaterRun(dead Record) {
	if dead.Boot >= c.later.Boot {
		c.later = dead
	}
	c.laterAt = c.now
}

// LaterRun returns the boot ID of a later run under this node's name that the other members remember
// as dead, or 0. They ignore this node for as long as they remember that run. Either the clock was set
// back before this node started, or the later run came and went while this node was paused or cut off.
// After Depart, LaterRun returns 0, because the node no longer needs to be heard.
func (c *Core) LaterRun() membership.BootID {
	if c.departed || c.now-c.laterAt >= remindedFor {
		return 0
	}
	return c.later.Boot
}

// GiveUpName is the event that this node continues under the ID from [membership.Member.Rename], so that
// the other members listen to it again. It does nothing unless [Core.LaterRun] has reported a run.
func (c *Core) GiveUpName(now int64) {
	c.at(now)
	if later := c.later; later.Boot != 0 {
		c.rename()
		c.view.put(later, now) // so that this node does not take its former self for another member
	}
	c.settle()
}
