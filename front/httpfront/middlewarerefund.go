package httpfront

import (
	"context"
	"errors"
	"slices"

	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/nested"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// refundAll refunds everything that a request was charged, for [Config].RefundIf.
func (l *Limiter) refundAll(ctx context.Context, a *gate.Admission) {
	l.refund(ctx, a, a.Verdict, true)
}

// refund refunds the limits that checked lists as charged, even if ctx has ended. complete reports whether a
// Checker without RefundCharged may refund all limits of the request instead.
func (l *Limiter) refund(ctx context.Context, a *gate.Admission, checked limit.Verdict, complete bool) {
	if a.Peek || len(verdicts.Charged(&checked)) == 0 {
		return
	}
	ctx = context.WithoutCancel(ctx)
	var err error
	if refundCharged := l.gate.Backend.RefundCharged; refundCharged != nil {
		_, err = refundCharged(ctx, a.Request, checked)
	} else if complete && a.Hold == nil { // Refund would also give to limits that were only held
		_, err = l.gate.Checker.Refund(ctx, a.Request)
	} else {
		err = errors.New("only some limits of the request may be refunded, but the Checker has no RefundCharged method")
	}
	if err == nil {
		return
	}
	if n, due := l.lostRefunds.Count(l.gate.Now()); due {
		l.gate.Logger.Warn("a refund may have been lost", "requests", n, "error", err)
	}
}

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
