package limiter

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/front/spent"
	"github.com/ringlimit/ringlimit/limit"
)

// ReportCost reports the real cost of an incoming HTTP request or gRPC call, for limits with an [Estimate]. The context
// must be the handler's, or be derived from it. Without such a call, the request costs what it held.
//
//	answer := generate(r)
//	limiter.ReportCost(r.Context(), answer.Tokens)
//
// n is the total cost, so the last call before the handler returns wins. ReportCost does nothing if n is negative or the
// request holds nothing. It may be called from any goroutine.
func ReportCost(ctx context.Context, n int64) { spent.Report(ctx, n) }

// Spent reports the real cost of a request that went through [Policy.Transport], for a policy with [Estimate]. Call it
// before you close the response's body. Without such a call, the request costs what it held.
//
//	defer response.Body.Close()
//	err = json.NewDecoder(response.Body).Decode(&answer)
//	limiter.Spent(response, answer.Tokens)
//
// Spent does nothing if n is negative or the request holds nothing. The handler of an incoming request reports its cost
// with [ReportCost] instead.
func Spent(response *http.Response, n int64) {
	if n < 0 || response == nil || response.Request == nil {
		return
	}
	for cost := callCostOf(response.Request.Context()); cost != nil; cost = cost.outer {
		if cost.sent.Load() == response.Request {
			cost.units.Store(n)
		}
	}
}

// A callCost is the cost at which a transport will settle the hold of an outgoing request.
type callCost struct {
	units     atomic.Int64
	sent      atomic.Pointer[http.Request] // the Request of the response; nil until there is a response
	isRefused atomic.Bool                  // a transport further in has not let the request pass

	// outer belongs to a transport further out, or to another request whose context this request uses.
	outer *callCost
}

type callCostKey struct{}

// withCallCost returns a copy of r through which Spent finds the new callCost.
func withCallCost(r *http.Request) (*http.Request, *callCost) {
	cost := new(callCost)
	cost.units.Store(limit.AsHeld)
	cost.outer = callCostOf(r.Context())
	return r.WithContext(context.WithValue(r.Context(), callCostKey{}, cost)), cost
}

func callCostOf(ctx context.Context) *callCost {
	cost, _ := ctx.Value(callCostKey{}).(*callCost)
	return cost
}

// noteRefusal tells the transports further out that a request is not sent.
func noteRefusal(ctx context.Context) {
	for cost := callCostOf(ctx); cost != nil; cost = cost.outer {
		cost.isRefused.Store(true)
	}
}

// withoutBody returns the cost of a request that has ended without a body to read.
func (c *callCost) withoutBody() int64 {
	if c.isRefused.Load() {
		return 0
	}
	return limit.AsHeld
}
