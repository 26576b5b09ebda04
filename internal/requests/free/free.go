// Package free handles requests that cost nothing. A limit.Request cannot express that cost, because zero means 1.
// Such a request is decided as a peek, so that its verdict still tells how much quota remains.
package free

import (
	"math"

	"github.com/ringlimit/ringlimit/limit"
)

// Cost stands for a cost of zero.
const Cost int64 = math.MinInt64

// Encode returns the Cost of a limit.Request for a number of units that a caller has stated.
func Encode(units int64) int64 {
	if units == 0 {
		return Cost
	}
	return units
}

// Prepare turns req into a peek if it is free, and reports whether it is.
func Prepare(req *limit.Request) bool {
	if req.Cost != Cost {
		return false
	}
	req.Cost = 0
	req.Peek = true
	return true
}

// Allow turns the verdict of that peek into the verdict of the free request, which only a block can deny.
func Allow(v *limit.Verdict) {
	if v.Reason == limit.Blocked {
		return
	}
	v.Allowed = true
	v.Delay = 0
	v.RetryAfter = 0
	if v.Reason != limit.Unavailable { // that reason also says that the figures are unknown
		v.Reason = limit.NoReason
	}
	limits := v.Limits()
	for i := range limits {
		Allow(&limits[i])
	}
}
