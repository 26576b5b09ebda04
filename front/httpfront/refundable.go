package httpfront

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/refundable"
	"github.com/ringlimit/ringlimit/internal/front/nested"
	"github.com/ringlimit/ringlimit/limit"
)

// With Config.RefundIf, a request's limits hold its cost until the status is known; see package refundable.

// mayHoldCharges reports whether the Limiter asks for such holds. Some limits may still be charged, so the Checker must be
// able to refund only those.
func (l *Limiter) mayHoldCharges() bool {
	_, refundsExactly := l.gate.Checker.(chargeRefunder)
	return l.gate.RefundIf != nil && refundsExactly
}

// checkContext returns the context in which the request is checked.
func (a *admission) checkContext(ctx context.Context) context.Context {
	if a.refundable && !a.Preflight {
		return refundable.Context(ctx)
	}
	return ctx
}

// holdsCharge reports whether the request's hold stands for its charge.
func (a *admission) holdsCharge() bool {
	return a.refundable && a.hold != nil && refundable.IsHeld(&a.verdict)
}

// isHeldCharge reports whether one limit holds the request in place of a charge.
func isHeldCharge(v *limit.Verdict) bool { return v.Held > 0 && v.Rule != nil && !v.Rule.Holds() }

// resetAsCharged sets the times of the resets as if the request had been charged. The headers would otherwise say that
// the whole quota is available now.
func resetAsCharged(v *limit.Verdict, now time.Time) {
	limits := v.Limits()
	for i := range limits {
		resetAsCharged(&limits[i], now)
	}
	if !isHeldCharge(v) || v.Rule.Capacity() == 0 { // the Go client may know only the rule's name
		return
	}
	_, alone := v.Rule.Take(limit.State{}, now.UnixNano(), v.Held)
	switch v.Rule.Algorithm {
	case limit.TokenBucket, limit.LeakyBucket:
		v.ResetAfter += alone.ResetAfter
	case limit.FixedWindow:
		v.ResetAfter = cmp.Or(v.ResetAfter, alone.ResetAfter) // a window that has begun keeps its end
	default:
		v.ResetAfter = max(v.ResetAfter, alone.ResetAfter)
	}
}

// settleCharge ends a hold that stands for a charge. If the request is charged, its verdict then says so,
// and a refund of some limits is still possible.
func (a *admission) settleCharge(refund bool) {
	if refund {
		a.hold.Settle(0)
		return
	}
	a.hold.Settle(limit.AsHeld)
	showAsCharged(&a.verdict)
}

func showAsCharged(v *limit.Verdict) {
	if isHeldCharge(v) {
		v.Held = 0
	}
	limits := v.Limits()
	for i := range limits {
		showAsCharged(&limits[i])
	}
}

// refundsAllHeld reports whether an inner denial refunds every limit that holds the request.
func (l *Limiter) refundsAllHeld(a *admission, inner nested.Denial) bool {
	keepsCharge := func(v limit.Verdict) bool { return isHeldCharge(&v) && l.protectsLogin(a, &v, inner) }
	return l.isSameClient(a, inner) && !keepsCharge(a.verdict) && !slices.ContainsFunc(a.verdict.Limits(), keepsCharge)
}
