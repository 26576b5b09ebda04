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
	// abandonBeats is longer than gossip takes to declare a member dead. It matters only if a link is broken.
	abandonBeats = 100
	// A node that sent messages but confirmed nothing may lose only large messages, and would answer a
	// probe. It gets no probe for slowProbeBeats, so that its replicas move elsewhere.
	slowProbeBeats = 30
)

// A stall is a time in which a member does not confirm this node's batches.
type stall struct {
	stage stallStage
	beats int  // since the stall began
	slow  bool // the member was sending other messages then
}

type stallStage uint8

const (
	confirming stallStage = iota // there is no stall
	bypassed                     // substitutes get the batches, and the member remains the standby
	replaced                     // other candidates become the standbys, if there are any
	abandoned                    // replies do not wait for the member, even if it is the only candidate
)

// beat counts a heartbeat, and reports whether the stall has reached its next stage.
func (s *stall) beat(congested bool) bool {
	before := s.stage
	s.beats++
	switch {
	case s.beats >= abandonBeats:
		s.stage = abandoned
	case s.beats >= congestedReplaceBeats, s.beats >= replaceBeats && !congested:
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
	silence := unhurriedAfter + unhurriedTrips*trip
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
	m.stall = stall{stage: bypassed, slow: c.now-m.heard < silentAfter}
	c.pumpAll()
}

// endStall uses a member again, now that it has answered a batch or a probe.
func (c *Core) endStall(m *member) {
	stage := m.stall.stage
	m.stall = stall{}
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
		if m.stall.beat(c.congested()) {
			c.changed = true
		}
		if !m.stall.slow || m.stall.beats >= slowProbeBeats {
			c.send(m.ID, &Replicate{})
		}
	}
}
