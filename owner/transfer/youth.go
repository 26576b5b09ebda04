package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

// The nodes of a bad release often crash together, soon after they have started. So an owner in its first minute keeps
// its replicas on older nodes. Records say how much of that minute is left, so no two clocks are ever compared.

const (
	// youngFor is how long an owner is young after it has begun to serve.
	youngFor = 60_000 * ms
	// Owners that begin to serve within cohortSpan of each other have started together, so none of them is older.
	cohortSpan = 2_000 * ms
	// youthPrecision is how exactly the members know each other's ages.
	youthPrecision = 100 * ms
)

// beginYouth starts this node's first minute. If this node was already waiting when the oldest owner began to serve,
// the two have started together, however long this node has taken to follow.
func (c *Core) beginYouth() {
	self := c.me()
	self.youngUntil = c.now + youngFor
	oldest := self
	for _, id := range c.view.owners {
		if m := c.view.find(id); m != nil && m.youngUntil < oldest.youngUntil {
			oldest = m
		}
	}
	if oldest.seenJoining && c.now < oldest.youngUntil {
		self.youngUntil = oldest.youngUntil
	}
}

// learnYouth notes when a member's first minute ends, according to a record. The earliest time wins, because the time that
// a record spends in transit makes the member look younger.
func (c *Core) learnYouth(m *member, r Record) {
	if r.YoungFor <= 0 || r.Boot != m.Boot || m.ID == c.cfg.Self.ID {
		return
	}
	until := c.now + min(r.YoungFor, youngFor)
	if m.youngUntil == 0 || m.youthPresumed || until < m.youngUntil-youthPrecision {
		m.youngUntil, m.youthPresumed = until, false
		c.view.records = nil
		c.changed = true
	}
}

// learnMaturity notes that a member is old if its own record does not say that it is young. Until then, a new owner is
// presumed young, because gossip carries no ages.
func (c *Core) learnMaturity(sender *member, records []Record) {
	if sender == nil || !sender.youthPresumed {
		return
	}
	saysOld := func(r Record) bool { return r.ID == sender.ID && r.Boot == sender.Boot && r.owns() && r.YoungFor == 0 }
	if slices.ContainsFunc(records, saysOld) {
		sender.youngUntil, sender.youthPresumed = 0, false
		c.changed = true
	}
}

// assignCohorts groups the owners by age. The oldest group has cohort 0, and so has every group whose first minute is over.
func (v *view) assignCohorts(now int64) {
	var ends []int64
	for _, id := range v.owners {
		ends = append(ends, v.find(id).youngUntil)
	}
	slices.Sort(ends)
	var starts []int64 // the earliest youngUntil in each cohort after the first
	var groupEnd int64
	for i, end := range ends {
		if i > 0 && end <= groupEnd {
			continue
		}
		groupEnd = end + cohortSpan
		if i > 0 && now < groupEnd {
			starts = append(starts, end)
		}
	}
	v.regroupAt = neverThis
	if len(starts) > 0 {
		v.regroupAt = starts[0] + cohortSpan
	}
	v.ring = v.ring.WithCohorts(func(id membership.NodeID) int {
		cohort, _ := slices.BinarySearch(starts, v.find(id).youngUntil+1)
		return cohort
	})
}

// elders returns those of the given owners that should keep this node's replicas because they are older, or nil.
func (c *Core) elders(among []membership.NodeID) []membership.NodeID {
	if c.eldersAreFull {
		return nil
	}
	return c.view.ring.Elders(c.cfg.Self.ID, among)
}

// reviewYouth ends the preference for older nodes when the minute is over, or when they could run out of memory. They
// are assumed to get the replicas of all other owners.
func (c *Core) reviewYouth() {
	if c.now >= c.view.regroupAt {
		c.changed = true
	}
	if c.now > c.me().youngUntil+cohortSpan || c.changed {
		return
	}
	elders := len(c.placement().elders)
	if elders == 0 {
		return
	}
	even := len(c.parts)/elders + len(c.parts)/len(c.view.owners)
	if !c.cfg.Store.HasRoomFor(min(len(c.parts), even+even/4)) { // rings are uneven
		// This is never reset, so that the replicas do not move back and forth.
		c.eldersAreFull = true
		c.changed = true
	}
}
