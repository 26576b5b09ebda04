package transfer

import "github.com/ringlimit/ringlimit/membership"

const (
	// A node is stalled if it owes a confirmation and has sent nothing for silentAfter. This node must have had
	// silentTicks ticks in that time, or it may have been paused itself. The time is short enough for a
	// substitute to confirm a charge before the check's default deadline.
	silentAfter = 20 * ms
	silentTicks = 2
	// A node that still sends other messages is probably just busy, and gets slowAfter to confirm.
	slowAfter = 400 * ms
	// While no reply waits, a node gets unhurriedAfter and unhurriedTrips round trips. An overloaded
	// node often pauses for several round trips, for example to collect garbage.
	unhurriedAfter = 40 * ms
	unhurriedTrips = 8
)

// The length of a stall is counted in heartbeats, so that a pause of this node does not add to it.
const (
	replaceBeats = 12
	// New replicas need a new ring and new snapshots, so a congested node waits longer.
	congestedReplaceBeats = 50
	// Gossip declares a silent member dead long before abandonBeats, so that limit matters only if a link is broken.
	abandonBeats = 100
	// A node that keeps sending messages, but stalls again within relapseWithin, may lose only large messages. It
	// would answer a probe, so it gets none for relapseBeats, and its replicas move elsewhere.
	relapseBeats  = 30
	relapseWithin = 2 * slowAfter
)

// A stall is a time in which a member does not confirm this node's batches.
type stall struct {
	stage         stallStage
	beats         int   // since the stall began
	bypassedBeats int   // those at which another candidate was confirming
	relapse       bool  // see relapseBeats
	ended         int64 // when the previous stall ended
}

type stallStage uint8

const (
	confirming stallStage = iota // there is no stall
	bypassed                     // substitutes get the batches, and the member remains the standby
	replaced                     // other candidates become the standbys, if there are any
	abandoned                    // replies do not wait for the member, even if it is the only candidate
)

// beat counts a heartbeat, and reports whether the stall has reached its next stage.
// Without an alternative, the member is not replaced: if a whole zone pauses, the node that resumes first
// must not get the replicas of all the others.
func (s *stall) beat(hasAlternative, congested bool) bool {
	before := s.stage
	s.beats++
	if hasAlternative {
		s.bypassedBeats++
	}
	switch {
	case s.beats >= abandonBeats:
		s.stage = abandoned
	case s.bypassedBeats >= congestedReplaceBeats, s.bypassedBeats >= replaceBeats && !congested:
		s.stage = replaced
	}
	return s.stage != before
}

// silent counts a tick without a confirmation, and reports whether the recipient of the partition's batches
// has stalled. The time that a message and its answer are in transit does not count.
func (c *Core) silent(p int) bool {
	r := &c.parts[p].replica
	if !c.quiet(r.recipient, r.heard, batchAgain, slowAfter) {
		r.ticks = 0
		return false
	}
	r.ticks++
	trip, _ := c.roundTrips(r.recipient)
	silence := unhurriedAfter + unhurriedTrips*trip + c.Starvation()
	if c.ledgers[p].repliesWait() {
		silence = silentAfter + trip
	}
	return r.ticks >= silentTicks && c.quiet(r.recipient, r.heard, silence, slowAfter+trip)
}

// stalled reports whether a node is not expected to confirm batches.
func (c *Core) stalled(id membership.NodeID) bool {
	m := c.view.find(id)
	return m == nil || m.stall.stage != confirming
}

// beginStall sends the batches of all partitions past a member.
func (c *Core) beginStall(m *member) {
	sendsMessages := c.now-m.heard < silentAfter
	m.stall = stall{stage: bypassed, relapse: sendsMessages && c.now-m.stall.ended < relapseWithin}
	c.pumpAll()
}

// endStall uses a member again, now that it has answered a batch or a probe.
func (c *Core) endStall(m *member) {
	stage := m.stall.stage
	m.stall = stall{ended: c.now}
	for p := range c.parts {
		if r := &c.parts[p].replica; r.recipient == m.ID {
			r.heard = c.now
		}
	}
	if stage >= replaced {
		c.changed = true
	}
	c.pumpAll()
}

// probeStalled sends each stalled member an empty Replicate, whose answer ends the stall. A heartbeat would
// not do, because a node whose fence is closed answers heartbeats but takes no batches.
func (c *Core) probeStalled() {
	for i := range c.view.members {
		m := &c.view.members[i]
		if m.stall.stage == confirming || m.gone(c.now) {
			continue
		}
		hasAlternative := len(c.except(c.placement().candidates, bypassed)) > 0
		// Behind the fence, it is probably this node that is cut off.
		if !c.fence.closed && m.stall.beat(hasAlternative, c.congested()) {
			c.changed = true
		}
		if !m.stall.relapse || m.stall.beats >= relapseBeats {
			c.send(m.ID, &Replicate{})
		}
	}
}
