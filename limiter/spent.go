package limiter

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/limit"
)

// Spent reports the real cost of a request that went through [Policy.Transport], for a policy with [Estimate]. Call it
// before you close the response's body. Without such a call, the request costs what it held.
//
//	defer response.Body.Close()
//	err = json.NewDecoder(response.Body).Decode(&answer)
//	limiter.Spent(response, answer.Tokens)
//
// Spent does nothing if n is negative or the request holds nothing. The handler of an incoming request reports its cost
// with [github.com/ringlimit/ringlimit/front/httpfront.Spent] instead.
func Spent(response *http.Response, n int64) {
	if n >= 0 && response != nil && response.Request != nil {
		setCallCost(response.Request.Context(), n)
	}
}

// A callCost is the cost at which a transport will settle the hold of an outgoing request.
type callCost struct {
	units atomic.Int64
	outer *callCost // of a transport further out, which holds for the same request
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

// setCallCost sets the cost for each transport that holds for the request.
func setCallCost(ctx context.Context, n int64) {
	for cost := callCostOf(ctx); cost != nil; cost = cost.outer {
		cost.units.Store(n)
	}
}
