package node

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// audit compares the customer's counters with its ledger when the fleet is quiet. The customer must then be able to
// use what is left, and no more.
func (c *testCustomer) audit() {
	left := c.compareCounters()
	if c.demand == idleDemand || c.demand == greedyDemand && c.pair.hasBothDemands() || c.complained {
		return
	}
	c.expectNewClient()
	if c.pair.global {
		c.useUpGlobal(left)
		time.Sleep(2 * time.Second) // until the lender knows what was spent
	} else {
		c.useUp(left)
	}
	c.compareCounters()
}

// catchUp uses a pair's features with a new key. The other customers may have had too little left to do so.
func (c *testCustomer) catchUp() {
	for try := 0; c.pair.leases && !c.pair.has("a lease") && try < 10; try++ {
		c.rush()
		time.Sleep(2 * algorithm.LongestLease)
	}
	c.audit()
}

// compareCounters checks what each counter has left, and returns the least of these amounts.
func (c *testCustomer) compareCounters() int64 {
	var awayAtFirst, away decision
	if c.pair.global {
		awayAtFirst = c.peek(c.otherRegion()) // first, because it must know of a debt without any request at home
		away = awayAtFirst
		if !away.allowed {
			// A denied peek makes that region borrow. Units on their way would be missing in both regions.
			time.Sleep(7 * time.Millisecond)
			away = c.peek(c.otherRegion())
		}
	}
	home := c.peekAndCompareUsage()
	if slots := home.limits["slots"]; c.pair.concurrency && slots.Remaining != pairSlots {
		c.errorf("%d of %d slots are free after all calls have ended", slots.Remaining, pairSlots)
	}
	smallest := c.fleet.largestQuota.Load()
	for i, rule := range costRules[:len(c.pair.algorithms)] {
		quota := quotaOf(i, c.fleet.largestQuota.Load())
		left := home.limits[rule].Remaining + away.limits[rule].Remaining
		used := c.used(i)
		if c.pair.global && c.fleet.event.moves > 0 {
			used.most += quota/2 - awayAtFirst.limits[rule].Remaining // after a move, all that was lent may count as used
		}
		want := amount{max(0, quota-used.most), max(0, quota-used.least)}
		if c.pair.global && c.pair.holdsCosts() {
			want.most += c.overdrawn()
		}
		if first := awayAtFirst.limits[rule].Remaining; first > want.most {
			c.errorf("%q has %d left in the other region alone, want at most %d", rule, first, want.most)
		}
		if left < want.least || left > want.most || home.limits[rule].InUse > 0 {
			c.errorf("%q has %d left (%d in the other region) and %d in use, want %d to %d left", rule,
				left, away.limits[rule].Remaining, home.limits[rule].InUse, want.least, want.most)
		}
		smallest = min(smallest, left)
	}
	return smallest
}

// overdrawn returns by how much calls have cost more than they held. A region may charge that beyond its share.
func (c *testCustomer) overdrawn() int64 {
	var sum int64
	for _, e := range c.entries {
		if e.held > 0 {
			sum += max(0, e.cost-e.held)
		}
	}
	return sum
}

func (c *testCustomer) otherRegion() []int {
	if slices.Contains(c.hosts, farHost) {
		return nearOwners
	}
	return []int{farHost}
}

func (c *testCustomer) peek(hosts []int) decision {
	d, err := c.api.peek(c.pick(hosts))
	if err != nil {
		c.errorf("peek: %v", err)
	}
	return d
}

// expectNewClient checks that a key without a counter gets one.
func (c *testCustomer) expectNewClient() {
	d, err := c.apiFor("new").check(c.pick(c.hosts), 1)
	if err != nil || !d.allowed {
		c.errorf("a new client is denied: %v, %+v", err, d.limits)
	}
}

// spend makes a call that costs all that it asks for, and reports whether it was admitted.
func (c *testCustomer) spend(units int64) bool {
	e := c.ask(c.pick(c.hosts), units, units, c.pair.reserves())
	if e.running {
		c.end(e)
		time.Sleep(10 * time.Millisecond) // until the settle has arrived
	}
	return e.allowed
}

// useUp spends what is left, and then asks for more.
func (c *testCustomer) useUp(left int64) {
	if left > 0 && c.pair.refunds {
		c.spend(1)
		c.refund(c.pick(c.hosts), 1)
	}
	if left > 0 && !c.spend(left) {
		c.errorf("%d are left, but a request for them is denied", left)
	}
	if c.spend(ledgerRounding) && !c.pair.holdsCosts() {
		c.errorf("nothing is left, but a request is admitted")
	}
}

// useUpGlobal spends most of what both regions have left in the customer's region. A denied request is repeated
// after a beat, by which time the region must have borrowed.
func (c *testCustomer) useUpGlobal(left int64) {
	quota := c.fleet.largestQuota.Load()
	lender := c.peek(c.otherRegion()).limits["first"].Remaining
	for denials := 0; left > quota/8; {
		units := min(left/3, quota/5)
		if c.spend(units) {
			left -= units
			denials = 0
			continue
		}
		denials++
		if denials == 8 {
			c.errorf("the regions have %d left, but a request for %d is denied again and again", left, units)
			return
		}
		c.fleet.sleepBeats(1)
	}
	if c.peek(c.otherRegion()).limits["first"].Remaining < lender || lender < quota/2 {
		c.pair.note("borrowed units")
	}
}
