package gate

import (
	"cmp"
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests/refundable"
	"github.com/ringlimit/ringlimit/limit"
)

// With RefundIf, a request's limits hold its cost until the status is known; see package refundable.

// checkContext returns the context in which the request is checked.
func (a *Admission) checkContext(ctx context.Context) context.Context {
	if a.Refundable && !a.Preflight {
		return refundable.Context(ctx)
	}
	return ctx
}

// HoldsCharge reports whether the request's hold stands for its charge.
func (a *Admission) HoldsCharge() bool {
	return a.Refundable && a.Hold != nil && refundable.IsHeld(&a.Verdict)
}

// IsHeldCharge reports whether one limit holds the request in place of a charge.
func IsHeldCharge(v *limit.Verdict) bool {
	return v.Held > 0 && v.Rule != nil && !algorithm.RuleOf(v.Rule).Holds()
}

// resetAsCharged sets the times of the resets as if the request had been charged. The headers would otherwise say that
// the whole quota is available now.
func resetAsCharged(v *limit.Verdict, now time.Time) {
	limits := v.Limits()
	for i := range limits {
		resetAsCharged(&limits[i], now)
	}
	if !IsHeldCharge(v) || algorithm.RuleOf(v.Rule).Capacity() == 0 { // the Go client may know only the rule's name
		return
	}
	_, alone := algorithm.RuleOf(v.Rule).Take(algorithm.State{}, now.UnixNano(), v.Held)
	switch v.Rule.Algorithm {
	case limit.TokenBucket, limit.LeakyBucket:
		v.ResetAfter += alone.ResetAfter
	case limit.FixedWindow:
		v.ResetAfter = cmp.Or(v.ResetAfter, alone.ResetAfter) // a window that has begun keeps its end
	default:
		v.ResetAfter = max(v.ResetAfter, alone.ResetAfter)
	}
}

// SettleCharge ends a hold that stands for a charge. If the request is charged, its verdict then says so,
// and a refund of some limits is still possible.
func (a *Admission) SettleCharge(refund bool) {
	if refund {
		a.Hold.Settle(0)
		return
	}
	a.Hold.Settle(limit.AsHeld)
	showAsCharged(&a.Verdict)
}

func showAsCharged(v *limit.Verdict) {
	if IsHeldCharge(v) {
		v.Held = 0
	}
	limits := v.Limits()
	for i := range limits {
		showAsCharged(&limits[i])
	}
}
