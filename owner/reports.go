package owner

import (
	"cmp"
	"errors"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// answerReport answers a fallback report. A report that arrives twice is applied once.
func (t *Table) answerReport(p *partition, now int64, c *Call, v *limit.Verdict) error {
	by := t.requester(p, now, c.Hold.Requester)
	at := now - int64(min(c.Age, 2*limit.MaxWindow))
	repeated := by.hasSettled(c.Hold.Serial) || p.reports.has(c.ID, c.Hold.Requester, c.Hold.Serial)
	isRefund := c.Kind() == KindRefundReport
	voidFrom := at
	if isRefund {
		// If a reset and a charge have the same time, the client gets its refund. An age is at least 1, so at may be 1 early.
		voidFrom = at + 2
	}
	switch {
	case repeated || t.wasReset(p, now, c.ID, voidFrom):
	case isRefund:
		t.applyRefundReport(p, now, at, c)
	default:
		if err := t.chargeReport(p, now, at, c); err != nil {
			return err
		}
	}
	if !isRefund {
		t.ExpectReports(now)
	}
	if !isRefund && !repeated { // a tally that has missed a reset still waits for the reports from before the reset
		t.tallies().confirm(p, c.ID, c.Cost)
	}
	by.noteSettled(c.Hold.Serial)
	*v = limit.Verdict{Allowed: true}
	return nil
}

// chargeReport counts requests that on_failure allowed at the given time. The report is dropped if the memory has no
// room for its counter, because a flood can cause any number of reports.
func (t *Table) chargeReport(p *partition, now, allowedAt int64, c *Call) error {
	s, err := t.slotFor(p, now, c, withinBound)
	if errors.Is(err, ErrFull) {
		return nil
	}
	if err != nil {
		return err
	}
	t.spendAt(p, s, now, allowedAt, c)
	p.reports.add(&p.memory, now, c.ID, CountedReport{Requester: c.Hold.Requester, Serial: c.Hold.Serial, Cost: c.Cost})
	return nil
}

// wasReset reports whether a counter is known to have been reset at or after the given time. The node's own list
// covers the resets that found no room for a tombstone.
func (t *Table) wasReset(p *partition, now int64, id ID, since int64) bool {
	return p.mark(id, now).ResetSince(since) || t.resets.has(id, since)
}

// spendAt charges the cost of a report as of the given time, under the counter's rule.
func (t *Table) spendAt(p *partition, s *slot, now, at int64, c *Call) {
	t.saveTotal(p, s, now)
	if t.chargeEnded(p, s, now, at, c.Cost) {
		return
	}
	own := t.rules.at(s.rule.number())
	isFresh := own.FreshAt(p.state(s, own)) <= now
	if isFresh && c.Window > 0 && now >= at+int64(c.Window) {
		return // the window that the report would open is over
	}
	if isFresh || losesLess(c, own, own.Counted(p.state(s, own), now)) && !t.keepsWindow(p, s, now, c) {
		t.carry(p, s, now, c.Rule)
	}
	if c.Rule.IsPart() {
		// If the region's part is too small, the excess becomes a debt, which the other regions pay.
		t.trimPayments(p, now, c)
		t.allowOverdraft(p, s, now, c.Cost)
		defer t.watchDebt(p, now, c)
	}
	rule := t.rules.at(s.rule.number())
	before := t.quotaUsed(p, s, now)
	t.chargeOnLine(p, s, now, at, reportLine(c.Hold), func() {
		state := rule.Open(p.state(s, rule), at, c.Window)
		state = rule.SpendAt(state, now, at, c.Cost)
		p.keep(s, logOf(s, rule), rule, &state)
	})
	t.noteSpending(p, s, now, before)
}

// losesLess reports whether a counter that has used so much under its own rule should move to the rule of a report.
// The table cannot tell which of the two rules is current, so it takes the rule under which less usage is forgotten.
// The next allowed check brings the counter under the current rule.
func losesLess(report *Call, own *algorithm.Rule, used int64) bool {
	longer := cmp.Compare(report.Rule.Cycle(), own.Cycle())
	larger := cmp.Compare(report.Rule.Capacity(), own.Capacity())
	isBucket := own.Algorithm == limit.TokenBucket || own.Algorithm == limit.LeakyBucket
	switch {
	case !isBucket:
		return cmp.Or(longer, larger) > 0
	case larger > 0 && longer < 0: // the report may not fit into the bucket, but its rule refills the usage sooner
		return report.Cost > used && used+report.Cost > own.Capacity()
	}
	return cmp.Or(larger, longer) > 0 // a smaller bucket would cut the usage
}
