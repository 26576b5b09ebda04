package httpfront

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/nested"
	"github.com/ringlimit/ringlimit/limit"
)

// mayHoldCharges reports whether the Limiter asks limits to hold a request's cost until RefundIf has seen its status.
// Some limits may still be charged, so the Checker must be
// able to refund only those.
func (l *Limiter) mayHoldCharges() bool {
	return l.refundIf != nil && l.gate.Backend.RefundCharged != nil
}

// refundsAllHeld reports whether an inner denial refunds every limit that holds the request.
func (l *Limiter) refundsAllHeld(a *gate.Admission, inner nested.Denial) bool {
	keepsCharge := func(v limit.Verdict) bool { return gate.IsHeldCharge(&v) && l.protectsLogin(a, &v, inner) }
	return l.isSameClient(a, inner) && !keepsCharge(a.Verdict) && !slices.ContainsFunc(a.Verdict.Limits(), keepsCharge)
}
