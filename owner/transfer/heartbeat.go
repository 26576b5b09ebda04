package transfer

import (
	"cmp"
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

const (
	heartbeatEvery = 100 * ms
	// allEvery is how often records are asked for whatever the sums say.
	allEvery = 10_000 * ms
	// fanOut is how many peers get a heartbeat at once when one peer is not enough.
	fanOut = 4
	// A node that has had no answer for searchAfter asks all its peers within searchBeats beats.
	// That must fit into FenceAfter, because any single peer can keep the fence open.
	searchAfter = 250 * ms
	searchBeats = 6
	// missesToGiveUp is how many heartbeats in a row a member must miss to count as unreached.
	missesToGiveUp = 4
	// watchStandbyFor is how long after its latest batch a standby is watched.
	watchStandbyFor = 1_000 * ms
	// A round trip below promptTrip hardly affects when a standby counts as stalled.
	promptTrip = silentAfter / 4
)

// heartbeats is the schedule of a node's heartbeats. The fence needs an answer from only one peer,
// so a node usually asks one peer at each beat, whatever the size of the cluster. For idle nodes, see rest.go.
type heartbeats struct {
	next      int64             // time of the next beat
	last      int64             // time of the previous beat
	allAt     int64             // when to ask for all records next
	exchanged int64             // when Exchange was called, or 0
	turn      membership.NodeID // the peer that had the latest turn; each node starts after itself
	responder membership.NodeID // the witness that answered last
	answered  int64             // when it did

	alternateUntil int64 // see alternates
}

// nextMultiple returns the first multiple of interval after now. Periodic jobs that run at such
// times wake the process together, which costs much less than waking it for each job.
func nextMultiple(now, interval int64) int64 { return now - now%interval + interval }

// sendHeartbeats sends the heartbeats of one beat.
func (c *Core) sendHeartbeats() {
	chosen, interval := c.planBeat()
	routineTest := c.now >= c.heartbeats.allAt && !c.congested()
	sum := c.sumToTell()
	for _, m := range chosen {
		if routineTest && m.told != 0 {
			c.verifyLink(m.ID)
			routineTest = !c.alternates() // many peers may be due at once
		}
		if m.missed == 0 {
			m.awaited = max(m.told, c.heartbeats.last, c.now-heartbeatEvery)
		}
		c.send(m.ID, &Heartbeat{At: c.now, Sum: sum, RepairedSum: c.me().repairedSum, Routine: m.missed == 0 && !c.fence.closed})
		m.missed++
		m.asked = c.now
	}
	c.heartbeats.last = c.now
	c.heartbeats.next = nextMultiple(c.now, interval)
}

// repeatHeartbeat follows the reply to a probe with a heartbeat if the fence is closed. A peer that has given up on this
// node ignores its heartbeats until that reply arrives, and then starts to send it checks. Those checks and this node's
// own would miss their deadline if the fence stayed closed until the next beat.
func (c *Core) repeatHeartbeat(to membership.NodeID) {
	if c.fence.closed {
		c.send(to, &Heartbeat{At: c.now, Sum: c.sumToTell()})
	}
}

// planBeat returns the peers that get a heartbeat at this beat, and the interval of the beats.
func (c *Core) planBeat() (chosen []*member, interval int64) {
	peers := c.peersInTurn()
	switch {
	case !c.rests(peers):
		return c.choosePeers(peers), heartbeatEvery
	case c.large():
		c.heartbeats.alternateUntil = c.now + restingEvery + c.heartbeatCycle()
		return c.chooseDuePeers(peers), restingEvery
	}
	return c.choosePeers(peers), c.restingInterval()
}

// choosePeers returns the peers that get a heartbeat at this beat, and advances the turn.
func (c *Core) choosePeers(peers []*member) []*member {
	inTurn := c.turnsPerBeat(len(peers))
	holdOwners := c.ownersOfHolds()
	var chosen, watched []*member
	for i, m := range peers {
		switch {
		case i < inTurn:
			chosen = append(chosen, m)
			c.heartbeats.turn = m.ID
		case holdOwners[m.ID] || c.mustAsk(m), c.alternates() && m.askedBack != 0 && c.now >= c.linkDue(m):
			chosen = append(chosen, m)
		case !c.congested() && c.watches(m):
			watched = append(watched, m)
		}
	}
	slices.SortStableFunc(watched, func(a, b *member) int { return cmp.Compare(a.asked, b.asked) })
	chosen = append(chosen, watched[:min(fanOut, len(watched))]...)
	return c.withWitness(chosen, peers)
}

// peersInTurn returns the living peers, starting with the peer whose turn is next.
func (c *Core) peersInTurn() []*member {
	members := c.view.members
	first, found := c.view.search(c.heartbeats.turn)
	if found {
		first++
	}
	peers := make([]*member, 0, len(members))
	for i := range members {
		m := &members[(first+i)%len(members)]
		if m.ID != c.cfg.Self.ID && !m.gone(c.now) {
			peers = append(peers, m)
		}
	}
	return peers
}

// turnsPerBeat returns how many of the peers have their turn at this beat.
func (c *Core) turnsPerBeat(peers int) int {
	switch {
	case c.unanswered() && peers < smallCluster:
		return peers
	case c.fence.closed && c.congested():
		return 1
	case c.fence.closed:
		return fanOut
	case c.unanswered() && c.now-c.heartbeats.answered >= searchAfter:
		beats := searchBeats
		if c.alternates() {
			beats-- // after a rest, the search begins one beat later
		}
		return max(fanOut, (peers+beats-1)/beats)
	}
	return 1
}

// unanswered reports whether no peer has answered the previous beat.
func (c *Core) unanswered() bool { return c.fence.contact < c.heartbeats.last }

// mustAsk reports whether a peer gets a heartbeat at every beat.
func (c *Core) mustAsk(m *member) bool {
	switch {
	case m.ID == c.heartbeats.responder && c.unanswered(): // it is the most likely to answer
	case m.told < c.heartbeats.exchanged && c.Self().State == membership.Joining: // see Exchange
	case m.unseen != 0 && m.gossiped: // see declareUnseen
	default:
		return false
	}
	return true
}

// watches reports whether this node needs more frequent answers from a peer than the turns give.
func (c *Core) watches(m *member) bool {
	switch {
	case m.told == 0: // it is new, and its round-trip time is unknown
	case c.replicatesTo(m) && !c.isPrompt(m): // replies may wait for it; see silent
	case c.replicatesTo(m) && c.ringIsNew(): // further changes are likely, and heartbeats spread them
	case m.stall.stage != confirming: // the length of its stall is counted in beats
	case m.State == membership.Joining: // see unreached
	default:
		return false
	}
	return true
}

// replicatesTo reports whether this node has recently sent counters to a standby.
func (c *Core) replicatesTo(m *member) bool { return c.now < m.replicated+watchStandbyFor }

// isPrompt reports whether a standby answers so quickly that there is no need to measure its round trip more often.
func (c *Core) isPrompt(m *member) bool {
	owesAnswer := m.missed > 0 || m.heard < m.replicated
	isMeasured := c.now-m.measured < watchStandbyFor
	return !owesAnswer && isMeasured && m.trip < promptTrip && c.Starvation() == 0
}

// ownersOfHolds returns the owners of the counters on which this node has holds. They need a
// heartbeat at every beat, or they would end the holds if gossip declared this node dead by mistake.
// Fallback reports do not count: an owner has nothing to end for them, and a late node has reports for every owner.
func (c *Core) ownersOfHolds() map[membership.NodeID]bool {
	partitions := c.cfg.Registry.PartitionsWithHolds()
	if len(partitions) == 0 {
		return nil
	}
	owners := map[membership.NodeID]bool{}
	for _, p := range partitions {
		owners[c.view.owner(p)] = true
		for _, former := range c.formerRings {
			if c.now < former.until {
				owners[former.ring.OwnerID(p)] = true // it decides until the handoff
			}
		}
		if c.owns(p) {
			owners[c.successor(p)] = true
		}
	}
	return owners
}

// sumToTell is 0 now and then: the sum does not contain the ages of the dead, and
// two different views may have one sum. It is 0 behind the closed fence, too: a node
// that was cut off begins again with what the others know.
func (c *Core) sumToTell() uint64 {
	if c.fence.closed || c.now >= c.heartbeats.allAt {
		c.heartbeats.allAt = c.now + allEvery
		return 0
	}
	return c.view.sumOf(c.now)
}

// handleHeartbeat leaves out the records that the sender has: they would change nothing.
func (c *Core) handleHeartbeat(from membership.NodeID, m *Heartbeat) {
	sender := c.view.find(from)
	if sender != nil {
		sender.askedBack = c.now
	}
	if sender != nil && m.Sum != 0 { // behind a closed fence, the sum is always 0
		sender.witnessed = c.now
		sender.zoneFence = c.fence.witnesses == ownerInOtherZone
	}
	if sender != nil && m.RepairedSum != 0 {
		sender.repairedSum = m.RepairedSum
	}
	back := &HeartbeatReply{At: m.At, Routine: m.Routine}
	if m.Sum == 0 || m.Sum != c.view.sumOf(c.now) {
		back.Records = c.view.list(c.now)
	}
	c.send(from, back)
}

func (c *Core) handleHeartbeatReply(from membership.NodeID, boot membership.BootID, m *HeartbeatReply) {
	if m.At > c.now {
		return // this node has sent no such heartbeat
	}
	c.learnFrom(from, m.Records)
	sender := c.view.find(from)
	known := sender != nil && sender.Boot == boot
	if known {
		sender.answered(m.At, c.now)
		sender.presumedCrashed = c.now < sender.refused
		sender.zoneFence = c.fence.witnesses == ownerInOtherZone
	}
	if !c.isWitness(sender) {
		return
	}
	if known {
		c.heartbeats.responder = from
		c.heartbeats.answered = c.now
		c.confirmMembers(m)
	}
	if c.fence.closed && m.At >= c.fence.since {
		c.open()
	}
	if !c.fence.closed {
		c.fence.contact = max(c.fence.contact, m.At)
	}
}

// unreached reports whether a member is joining and does not answer, although gossip shows it.
// Its counters are merged once it can be reached.
func (c *Core) unreached(m *member) bool {
	return m.State == membership.Joining && m.missed >= missesToGiveUp && c.now-m.awaited >= joinerGrace && !c.hasLinkNotice(m)
}

// heartbeatCycle returns the time in which a node exchanges a heartbeat with every member.
func (c *Core) heartbeatCycle() int64 { return int64(len(c.gossip.Members)) * heartbeatEvery }
