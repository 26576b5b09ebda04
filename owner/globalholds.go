package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/limit"
)

// Holds on a global limit take the region's part first. What they hold beyond it is covered by borrowed units,
// which the account neither spends nor gives back while the holds run; see balance.need.

// reservePart is reserve for a region's part of a global limit. It tells the account what the call asks for.
func (t *Table) reservePart(p *partition, now int64, c *Call, v *limit.Verdict) error {
	t.trimPayments(p, now, c)
	if err := t.reserve(p, now, c, v); err != nil {
		return err
	}
	units := min(c.Cost, c.Rule.LargestCost())
	switch {
	case v.Reason == limit.TooManyHolds: // no loan would help
	case v.Allowed && c.Mode == algorithm.Take:
		free := -t.ownBalance(p, now, c.ID, c.Rule).overdrawn()
		short := borrow.Short(c.Rule, free)
		if a := t.note(p, now, c, v.Held, short); a != nil && short {
			t.schedule(p, a, now)
		}
		t.watchDebt(p, now, c)
	case !v.Allowed && units > v.Remaining && c.Least() <= units:
		t.refusePart(p, now, c, units, v)
	}
	return nil
}

// besideOtherRegions adjusts v, the verdict of the region's own part, for the arrears and the loans of other regions.
func (t *Table) besideOtherRegions(p *partition, now int64, peek *Call, v *limit.Verdict) {
	peek.Rule.BesideLent(v, now, peek.Cost, p.loans[peek.ID].arrears(now))
	v.Remaining += t.spare(p, now, peek)
	if peek.Cost >= 1 && peek.Cost <= min(v.Remaining, peek.Rule.LargestCost()) {
		v.Allowed = true
		v.Reason = limit.NoReason
		v.RetryAfter = 0
	}
}

// wholeEstimate returns as much of an estimate as the whole limit may have left. A request that runs alone holds
// that much even if its region has less, and the account then borrows the difference, or has it as arrears.
func (t *Table) wholeEstimate(p *partition, now int64, c *Call) int64 {
	return min(c.Cost, c.Rule.Elsewhere.Capacity-t.ownBalance(p, now, c.ID, c.Rule).overdrawn())
}

// settleBorrowed pays as much of a hold's cost with borrowed units as a check would, and returns how much. The
// caller charges the rest to the counter. h is the hold as the counter still counts it.
func (t *Table) settleBorrowed(p *partition, s *slot, now int64, c *Call, h *hold, cost int64) (paid int64) {
	t.trimPayments(p, now, c)
	free := h.counts() - t.ownBalance(p, now, c.ID, c.Rule).overdrawn() - cost
	short := borrow.Short(c.Rule, free)
	unforeseen := max(0, c.Cost-h.Units)
	if a := t.note(p, now, c, unforeseen, short); a != nil && short {
		others := t.balance(p, now, a, c.Rule)
		others.committed -= h.counts()
		paid = min(cost, max(0, a.Left(now)-others.need()))
		if now >= h.Until { // the held units count for less than a charge would now
			paid = min(paid, unforeseen)
		}
		if others.covered > 0 { // other regions may have been charged for this hold already
			paid = min(paid, max(0, others.overdrawn()+cost-others.covered))
		}
		a.Spend(now, paid)
		t.schedule(p, a, now)
	}
	t.allowOverdraft(p, s, now, cost-paid)
	return paid
}
