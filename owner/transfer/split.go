package transfer

import (
	"cmp"
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// MaxSplitWait is the longest [Config.SplitWait]. A node that restarts learns of no older deaths.
const MaxSplitWait = acceptDeadFor

// reunionWait is how long the wait goes on after all but one of the silent members have returned. The last member
// is probably still deciding, and only needs a moment longer to reconnect.
const reunionWait = 5_000 * ms

// A node that is short of CPU adds this multiple of its Starvation, which makes 20 seconds at most.
const reunionFactor = 100

// A silence is a member that has stopped answering, but may still be running.
type silence struct {
	id    membership.NodeID
	since int64
	zone  string // empty unless the member's fence closes when its zone is cut off
}

// splitWait decides when a node must not take over partitions without a handoff.
//
// If one member or one zone is silent, its fences have closed, and the replicas are on this side. If two are
// silent, they may keep each other's fences open, or have both copies of a counter.
type splitWait struct {
	silent  []silence // the latest first
	until   int64     // 0 if there is no wait
	reunion int64     // see reunionWait

	waryUntil  int64 // see Core.distrusts
	repairable bool  // see Core.canRepair
}

// reunite keeps the wait going for some time, because a silent member answers again or turns out to have stopped.
func (w *splitWait) reunite(until int64) { w.reunion = min(w.until, until) }

// update takes the members that went silent within the length of the wait.
func (w *splitWait) update(now, length int64, silent []silence) {
	if len(silent) == 0 {
		w.reunion = 0
	}
	slices.SortStableFunc(silent, func(a, b silence) int { return cmp.Compare(b.since, a.since) })
	w.silent, w.until = silent, w.reunion
	for i, s := range silent {
		if i > 0 && (s.zone == "" || s.zone != silent[0].zone) {
			w.until = max(w.until, s.since+length)
			break
		}
	}
	if w.until <= now {
		w.until = 0
	}
}

// reviewSplit begins or ends the wait.
func (c *Core) reviewSplit() {
	var silent, repaired []silence
	for i := range c.view.members {
		m := &c.view.members[i]
		s, isSilent := m.silence(c.now)
		switch {
		case !isSilent || c.cfg.SplitWait == 0 || c.now-s.since >= c.cfg.SplitWait:
		case m.Repaired:
			c.beWary(s.since)
			repaired = append(repaired, s)
		default:
			silent = append(silent, s)
		}
	}
	silent = append(silent, c.revokeUnsafeRepairs(repaired, silent)...)
	c.split.repairable = c.canRepair(silent)
	returned := slices.ContainsFunc(c.split.silent, func(s silence) bool {
		m := c.view.find(s.id)
		return m != nil && (m.Stopped || !m.gone(c.now))
	})
	if returned {
		c.split.reunite(c.now + reunionWait + reunionFactor*c.Starvation())
	}
	waited := c.split.until != 0
	c.split.update(c.now, c.cfg.SplitWait, silent)
	if !waited || c.split.until != 0 {
		return
	}
	for _, p := range c.rounds {
		if c.parts[p].round.postponed {
			c.renewRound(p)
		}
	}
}

// hasWithdrawn reports whether the member has left the ring since its last answer, which it can say only by gossip.
// It then decides nothing, and has had time to close the fences for which it was the witness.
func (m *member) hasWithdrawn(now int64) bool {
	return m.State == membership.Joining && m.lastState != membership.Joining && now-m.stateAt >= 2*FenceAfter
}

// decidesNothing reports whether an acquisition can skip a joining member that does not answer. A member that has
// withdrawn because of broken links may still be handing off its partitions.
func (c *Core) decidesNothing(m *member) bool {
	return m.told == 0 || c.links.Lost(m.ID) && (!m.hasServed || m.hasWithdrawn(c.now))
}

func (m *member) silence(now int64) (s silence, isSilent bool) {
	s = silence{id: m.ID, since: neverThis, zone: m.fenceZone()}
	if m.State == Dead {
		s.since = m.died
	}
	if m.cutOff != 0 && !m.hasWithdrawn(now) {
		s.since = min(s.since, m.cutOff)
	}
	return s, s.since != neverThis && m.Owner && !m.Stopped && !m.presumedCrashed
}

func (m *member) fenceZone() string {
	if m.zoneFence && m.zone != "" {
		return m.zone
	}
	return m.FenceZone
}

// forgetZoneFences counts the living members one by one until they are heard again. If this node is cut off, the others
// may be left with two zones, and then the members of one zone can keep each other's fences open.
func (c *Core) forgetZoneFences() {
	for i := range c.view.members {
		if m := &c.view.members[i]; m.State != Dead {
			m.zoneFence = false
		}
	}
}

// mustPostpone reports whether a round that has all its answers would be a takeover during the wait.
//
// A node that has stalled during the wait resumes its own partitions, since no other node could take them over. But
// if more members have gone silent since then, it may now be cut off from its own side.
func (c *Core) mustPostpone(p int) bool {
	r := c.parts[p].round
	if c.split.until == 0 || r.merging || c.parts[p].interrupted > c.split.silent[0].since {
		return false
	}
	return !slices.ContainsFunc(r.sources, func(s source) bool { return s.whole && s.handoff })
}

// postpone leaves a partition without a holder until the wait ends.
func (c *Core) postpone(p int) {
	if r := c.parts[p].round; !r.postponed {
		r.postponed = true
		c.backUp(p)
	}
	c.wakeChecks(p)
}

// leftWithWaitingOwner reports whether an owner that waits has pulled this node's copy of a partition. That owner sends
// no Ack before the wait ends, and may send no Drop either, so a leaving node must not wait for them.
func (c *Core) leftWithWaitingOwner(p int) bool {
	pt := &c.parts[p]
	if c.split.until == 0 || !c.ownerHasPulled(p) || c.now-pt.pulledAt < 2*bulkAgain { // it asks again for a lost chunk
		return false
	}
	return pt.phase == owner.Replica && !c.lives(pt.holder) || pt.phase == owner.Released && pt.release.doubt
}

// EndWait is the event that an operator declares the silent members gone. All nodes that this node
// reaches then take over without them.
func (c *Core) EndWait(now int64) {
	c.at(now)
	for _, s := range c.split.silent {
		r := c.view.find(s.id).Record
		r.State, r.Stopped = Dead, true
		c.learn([]Record{r})
	}
	c.tellAll()
	c.settle()
}

// Waiting describes the split wait. It is zero if there is no wait.
type Waiting struct {
	Partitions int                 // that this node would otherwise take over
	Silent     []membership.NodeID // sorted
	Until      int64
}

// Waiting returns the state of the split wait.
func (c *Core) Waiting() Waiting {
	if c.split.until == 0 {
		return Waiting{}
	}
	w := Waiting{Until: c.split.until}
	for _, s := range c.split.silent {
		w.Silent = append(w.Silent, s.id)
	}
	slices.Sort(w.Silent)
	for _, p := range c.rounds {
		if c.parts[p].round.postponed {
			w.Partitions++
		}
	}
	return w
}
