package httpfront

import (
	"context"
	"errors"

	"github.com/ringlimit/ringlimit/limit"
)

// chargeRefunder gives back to exactly those limits that a check has charged. Nodes and clients do.
type chargeRefunder interface {
	RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error)
}

// refundAll refunds everything that a request was charged, for [Config].RefundIf.
func (l *Limiter) refundAll(ctx context.Context, a *admission) {
	l.refund(ctx, a, a.verdict, true)
}

// refund refunds the limits that checked lists as charged, even if ctx has ended. complete reports whether a
// Checker without RefundCharged may refund all limits of the request instead.
func (l *Limiter) refund(ctx context.Context, a *admission, checked limit.Verdict, complete bool) {
	if a.Peek || len(checked.Charged()) == 0 {
		return
	}
	ctx = context.WithoutCancel(ctx)
	var err error
	if exact, ok := l.gate.Checker.(chargeRefunder); ok {
		_, err = exact.RefundCharged(ctx, a.Request, checked)
	} else if complete && a.hold == nil { // Refund would also give to limits that were only held
		_, err = l.gate.Checker.Refund(ctx, a.Request)
	} else {
		err = errors.New("only some limits of the request may be refunded, but the Checker has no RefundCharged method")
	}
	if err == nil {
		return
	}
	if n, due := l.gate.lostRefunds.count(l.gate.Now()); due {
		l.gate.Logger.Warn("a refund may have been lost", "requests", n, "error", err)
	}
}
