package algorithm

import (
	"math"
	"math/bits"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// slackTime is the time whose portion of a limit a crash may lose with [limit.DurabilityAuto].
const slackTime = 5 * time.Second

// Slack returns how many charged units of a counter may still be unreplicated when a check is answered. A negative
// result means that the counter is not replicated, and math.MaxInt64 that there is no bound.
//
// With [limit.DurabilityAuto], that is 1% of the limit or what the limit gives back in 5 seconds, whichever is more. A
// global rule gets only 1% of this region's part.
func Slack(s limit.Spec) int64 {
	s = protectedSpec(s)
	slack := TightSlack(s)
	if s.Durability != limit.DurabilityAuto || s.Scope == limit.ScopeGlobal || slack < 0 {
		return slack
	}
	return max(slack, givenBack(s.Limit, s.Window))
}

// TightSlack is like [Slack], but never allows more than 1% of the limit with [limit.DurabilityAuto]. It applies to
// everything other than a check, such as a refund, a settled cost or a loan.
func TightSlack(s limit.Spec) int64 {
	if s.Algorithm == limit.Concurrency {
		return -1
	}
	s = protectedSpec(s)
	switch s.Durability {
	case limit.DurabilitySync, limit.DurabilityDisk:
		return 0
	case limit.DurabilityNone:
		return -1
	case limit.DurabilityAsync:
		return math.MaxInt64
	}
	return (s.Limit - s.Elsewhere.Limit) / 100
}

// givenBack returns how many units a limit gives back in slackTime at its average rate, rounded down.
//
// The result can exceed the counter's capacity, if the window is short or the burst is small. A crash cannot lose more
// than the capacity anyway, so a lower result would only make a busy client wait for the replica.
func givenBack(maxUnits int64, window time.Duration) int64 {
	if window <= 0 { // a calendar period, which gives back far less than 1% in that time
		return 0
	}
	hi, lo := bits.Mul64(uint64(maxUnits), uint64(slackTime))
	if hi >= uint64(window) { // the quotient would overflow
		return limit.MaxLimit
	}
	units, _ := bits.Div64(hi, lo, uint64(window))
	return int64(min(units, limit.MaxLimit))
}
