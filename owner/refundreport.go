package owner

import (
	"math"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// refundIDDivisor divides the table's memory: the ids of reports may use this part of it before refunds go without.
	refundIDDivisor = 16

	// promptRefund is for how long after its charge a bucket gets a refund in full, however fast it refills.
	promptRefund = 50 * time.Millisecond
)

// applyRefundReport gives back what was charged at the given time, for requests that were then denied.
func (t *Table) applyRefundReport(p *partition, now, chargedAt int64, c *Call) {
	// If the previous owner failed before it replicated the charge, the refund would return other requests' usage.
	mayLackCharge := c.Hold.Kind == algorithm.Guess && chargedAt < p.intactSince
	_, found := p.find(c.ID)
	if mayLackCharge || !found && !c.Rule.IsPart() {
		return
	}
	refund := *c
	refund.Hold = algorithm.HoldRef{}
	refund.Cost = min(c.Cost, limit.MaxCost-1) - refilledSince(c.Rule, c.Age-promptRefund) // MaxCost would be a reset
	if refund.Cost <= 0 {
		return
	}
	refund.Age-- // a report has an age of at least 1, even if no time has passed
	// Without its id, the next owner could apply the refund again. The refund must then not lower the replica.
	refund.keepsCopies = !found || !t.rememberRefund(p, now, c)
	_ = t.decideCounter(p, now, &refund, new(limit.Verdict)) // only a Take can fail
}

// SetIntactSince tells the table that a partition's counters contain every charge that any node has counted since the
// given time. Call it just before the partition is held. Without it, an acquired partition is intact from that moment on.
func (t *Table) SetIntactSince(partition int, since int64) {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	p.intactSince = since
}

// noteIntact is called before a partition enters another phase.
func (t *Table) noteIntact(p *partition, to Phase) {
	switch {
	case to == Acquiring:
		p.intactSince = math.MaxInt64
	case p.phase == Acquiring && to == Holding:
		p.intactSince = min(p.intactSince, t.now())
	}
}

// rememberRefund adds the id of a refund to its counter, and reports whether there was room.
func (t *Table) rememberRefund(p *partition, now int64, c *Call) bool {
	if t.memory.reportIDs.Load()*countedReportBytes >= t.memory.max/refundIDDivisor {
		return false
	}
	return p.reports.add(&p.memory, now, c.ID, CountedReport{Requester: c.Hold.Requester, Serial: c.Hold.Serial})
}

// refilledSince returns how many whole units a bucket refills in the given time. A bucket has no history, so those
// units of a charge may be back already. The result is 0 for other algorithms, which know when a charge expires.
func refilledSince(rule *algorithm.Rule, elapsed time.Duration) int64 {
	isBucket := rule.Algorithm == limit.TokenBucket || rule.Algorithm == limit.LeakyBucket
	if !isBucket || elapsed <= 0 {
		return 0
	}
	units := float64(rule.Limit) * float64(elapsed) / float64(rule.Window)
	return int64(min(units, limit.MaxCost))
}
