package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

// A silent member stops counting toward the split wait once its loss is repaired. Each member declares a repair when it
// holds all its partitions, with complete replicas. The loss is repaired when all members have declared that for the
// same records. A member that was cut off at the same time cannot do so, however late its own silence is noticed.
//
// The lost member may still be running. If a holder were then cut off together with it, the other side would see only
// one silent member and take over. So a node that has declared a repair is wary: it does not trust a member that returns
// or joins until a trusted witness knows of that member too. A node that takes over will hear of the member from that witness.

// reviewRepair declares a repair to the other members, and marks the silent members once all have done so.
func (c *Core) reviewRepair() {
	if !c.split.repairable || len(c.split.silent) == 0 && !c.wary() {
		return
	}
	sum := c.view.sumOf(c.now)
	if c.me().repairedSum != sum && c.hasRepaired() {
		c.declareRepair(sum)
	}
	if len(c.split.silent) == 0 || !c.allHaveRepaired(sum) {
		return
	}
	for _, s := range c.split.silent {
		if m := c.view.find(s.id); m != nil && m.State == Dead {
			c.markRepaired(m)
		}
	}
	c.reviewSplit()
}

// hasRepaired reports whether this node could now lose any other member without losing a counter. That takes three
// owners, because two owners that lose each other would both take over.
func (c *Core) hasRepaired() bool {
	if c.fence.closed || c.fence.witnesses == anyMember || c.split.until != 0 {
		return false
	}
	if len(c.rounds) > 0 || len(c.waiting) > 0 {
		return false // this runs after every message, so it avoids a scan of all partitions
	}
	return c.Unguarded() == 0 && c.Acquiring() == 0 && c.allInPlace()
}

// declareRepair tells the members at once, since the next failure may come at any moment. Later heartbeats repeat it.
func (c *Core) declareRepair(sum uint64) {
	c.me().repairedSum = sum
	if len(c.split.silent) == 0 {
		return
	}
	c.beWary(c.split.silent[0].since)
	for _, m := range c.peersInTurn() {
		c.send(m.ID, &Heartbeat{At: c.now, Sum: sum, RepairedSum: sum})
	}
}

func (c *Core) allHaveRepaired(sum uint64) bool {
	for i := range c.view.members {
		if m := &c.view.members[i]; m.State != Dead && m.repairedSum != sum {
			return false
		}
	}
	return true
}

func (c *Core) markRepaired(m *member) {
	if !m.Repaired {
		m.Repaired, m.repairRevoked = true, false
		c.view.records = nil
		c.changed = true
	}
}

// beWary makes this node wary for as long as a member that went silent at the given time would have counted.
func (c *Core) beWary(silentSince int64) {
	c.split.waryUntil = max(c.split.waryUntil, silentSince+c.cfg.SplitWait)
}

func (c *Core) wary() bool { return c.now < c.split.waryUntil }

// distrusts reports whether the other members may not know that a member, which is nil if it is unknown, is running.
// Such a member is no witness, gets no handoff, and is not believed when it says that others are dead.
func (c *Core) distrusts(m *member) bool {
	return c.wary() && (m == nil || m.State == Dead || m.unconfirmedSince != 0)
}

// learnFrom merges a member's records. A node that was cut off reports all others as dead, and a forwarder may repeat
// that. Accepting such records would leave this node without need of a witness.
func (c *Core) learnFrom(from membership.NodeID, records []Record) {
	sender := c.view.find(from)
	if c.wary() && (c.distrusts(sender) || !sender.mayHold()) {
		records = slices.DeleteFunc(slices.Clone(records), func(r Record) bool {
			return r.State == Dead && r.ID != c.cfg.Self.ID && c.lives(r.ID)
		})
	}
	c.learn(records)
	sender = c.view.find(from) // the records may have added the sender
	c.learnMaturity(sender, records)
	c.revokeUnsharedRepairs(sender, records)
}

// askWitness sends a heartbeat whose answer can confirm the members that this node distrusts.
func (c *Core) askWitness() {
	witness := c.view.find(c.heartbeats.responder)
	if witness != nil && !witness.gone(c.now) {
		c.send(witness.ID, &Heartbeat{At: c.now, Sum: c.view.sumOf(c.now)})
	}
}

// confirmMembers trusts the members that a witness's answer shows it to know.
func (c *Core) confirmMembers(reply *HeartbeatReply) {
	if !c.wary() {
		return
	}
	for i := range c.view.members {
		m := &c.view.members[i]
		if m.unconfirmedSince == 0 {
			continue
		}
		hasSameRecords := len(reply.Records) == 0 && reply.At > m.unconfirmedSince
		isCurrent := func(r Record) bool { return r.ID == m.ID && !m.newer(r) }
		if hasSameRecords || slices.ContainsFunc(reply.Records, isCurrent) {
			m.unconfirmedSince = 0
		}
	}
}

// reviewTrust trusts all members if no witness is left that could confirm them, and none may be running elsewhere.
func (c *Core) reviewTrust() {
	if c.wary() && (c.split.until != 0 || slices.ContainsFunc(c.peersInTurn(), c.isWitness)) {
		return
	}
	for i := range c.view.members {
		c.view.members[i].unconfirmedSince = 0
	}
}
