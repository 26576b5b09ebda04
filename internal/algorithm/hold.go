package algorithm

import "github.com/ringlimit/ringlimit/limit"

// HoldKind selects how a charge is held.
type HoldKind uint8

const (
	NoHold  HoldKind = iota // the cost is charged, not held
	Exact                   // the cost is held if it fits
	Guess                   // the cost is held if it fits; if nothing else is held, the remaining quota is enough
	Resumed                 // the cost is always held, because the request is already running
)

// HoldRef identifies a hold on one counter.
type HoldRef struct {
	Requester uint64 // a random id of the node process that has the hold
	Serial    uint64 // unique within that process
	Kind      HoldKind
}

// Least returns the minimum number of units that must remain for the charge to be allowed. An estimate
// needs more while other requests hold units.
func (c *Charge) Least() int64 {
	if c.Hold.Kind == Guess {
		return 1
	}
	return c.Cost
}

// Reserve turns c into the charge that reserves quota for req; see [Rule.Reservation]. Rule, Mode and
// Weight must be set. A Peek holds nothing. It keeps the kind only for an estimate, which is not decided like a cost.
func (c *Charge) Reserve(req *limit.Request) {
	c.Hold.Kind, c.Cost = c.Rule.Reservation(req)
	c.Cost = c.Weight.Times(c.Cost)
	if c.Hold.Kind == Resumed {
		c.Cost = max(1, min(c.Cost, c.Rule.compiled().capacity))
	}
	if c.Mode == Peek && c.Hold.Kind != Guess {
		c.Hold = HoldRef{}
	}
}

// Presumed returns the cost of a hold that is settled with [limit.AsHeld].
func (c *Charge) Presumed() int64 {
	if c.Hold.Kind == Guess {
		return min(c.Cost, c.Rule.Limit)
	}
	return c.Cost
}

// Holds reports whether the rule's requests hold quota while they run.
func (r *Rule) Holds() bool { return r.Estimate > 0 || r.Algorithm == limit.Concurrency }

// CostOf returns how many units the rule charges for a request with the given cost.
func (r *Rule) CostOf(cost int64) int64 {
	if r.PerRequest || r.Algorithm == limit.Concurrency {
		return 1
	}
	return cost
}

// Reservation returns how the rule holds a reservation for req, and how many units it holds or
// charges.
func (r *Rule) Reservation(req *limit.Request) (kind HoldKind, cost int64) {
	switch {
	case r.PerRequest || req.AsRuled && !r.Holds():
		return NoHold, r.CostOf(max(req.Cost, 1))
	case r.Algorithm == limit.Concurrency || req.Cost > 0:
		kind, cost = Exact, r.CostOf(req.Cost)
	case req.Estimate > 0:
		kind, cost = Guess, req.Estimate
	case r.Estimate > 0:
		kind, cost = Guess, r.Estimate
	default:
		kind, cost = Guess, limit.DefaultEstimate
	}
	if req.Resume {
		return Resumed, max(1, min(cost, r.compiled().capacity))
	}
	return kind, cost
}
