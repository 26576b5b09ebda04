package httpfront

import (
	"context"
	"net/http"
	"strings"

	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/nested"
	"github.com/ringlimit/ringlimit/limit"
)

// Spent tells [Middleware] that the total cost of a request is n. The cost applies to rules with an
// estimate. The request r must be the one that the handler received, or have a context derived from
// it. The last call before the handler returns wins. Spent does nothing if n is negative or the
// request holds nothing. If the request has limits in code and none has an estimate, Spent logs a
// warning. It may be called from any goroutine.
func Spent(r *http.Request, n int64) { nested.ReportCost(r.Context(), n) }

// handlerContext returns ctx with a record of the request's limit in code, if it has one.
func (l *Limiter) handlerContext(ctx context.Context, a *gate.Admission) context.Context {
	if a.Limit == nil {
		return ctx
	}
	return nested.WithLimit(ctx, &a.Request, a.Hold != nil, &l.warnings)
}

// serveHolding is run for a request that holds something. It settles that, also after a panic.
func (l *Limiter) serveHolding(w *responseWriter, r *http.Request, next http.Handler, a *gate.Admission) (refund bool) {
	ctx, told := nested.WithCost(l.handlerContext(r.Context(), a))
	name, response := l.costHeader, w.Header()
	copied := newRequestCopy(r)
	copied.setContext(ctx)
	copied.hideHeader(name) // a handler might echo it
	earlier := headerOrTrailer(response, name)
	defer func() {
		end := ending{told: told, costHeader: unlessSame(headerOrTrailer(response, name), earlier)}
		end.denial, end.denied = nested.FindDenial(response)
		l.settle(a, &end, refund)
	}()
	return l.runOnCopy(w, copied, next)
}

// An ending is what a handler and the middlewares around it have left behind.
type ending struct {
	told       *nested.Cost // nil if nothing is held
	costHeader []string
	denied     bool // by an inner middleware
	denial     nested.Denial
}

// settle ends the hold of a request. refund says that RefundIf has accepted its status.
func (l *Limiter) settle(a *gate.Admission, end *ending, refund bool) {
	if a.HoldsCharge() {
		a.SettleCharge(refund || end.denied && l.refundsAllHeld(a, end.denial))
		return
	}
	cost, usable := end.told.Units(end.costHeader)
	if cost == limit.AsHeld && (refund || end.denied) {
		cost = 0
	}
	a.Hold.Settle(cost)
	if usable {
		return
	}
	if n, due := l.unusableCosts.Count(l.gate.Now()); due {
		l.gate.Logger.Warn("ignoring a response's cost header because it is not a non-negative integer", "requests", n, "header", l.costHeader)
	}
}

// unlessSame returns nil if values is the slice earlier, and values otherwise. A cost counts only if the
// handler has set it. Setting a header replaces its slice, even with an equal value.
func unlessSame(values, earlier []string) []string {
	if len(values) > 0 && len(values) == len(earlier) && &values[0] == &earlier[0] {
		return nil
	}
	return values
}

// headerOrTrailer returns the values of a field of a response that has ended. A trailer that was announced stands
// among the headers, behind one of the same name. Another has a prefix, and any letter case.
func headerOrTrailer(response http.Header, name string) []string {
	if name == "" {
		return nil
	}
	for key, values := range response {
		if trailer, is := strings.CutPrefix(key, http.TrailerPrefix); is && len(values) > 0 && strings.EqualFold(trailer, name) {
			return values
		}
	}
	return response[name]
}
