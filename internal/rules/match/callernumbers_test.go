package match

import (
	"reflect"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

func TestWithNumbersEqualsCompiling(t *testing.T) {
	type numbers struct{ limit, burst, estimate int64 }
	all := []numbers{
		{0, 0, 0}, {0, 3, 0}, {1, 0, 0}, {algorithm.MaxExact, 0, 0}, {algorithm.MaxExact + 1, 0, 0}, {100, 100, 0}, {100, 7, 0}, {100, 0, 5},
		{200, 0, 5}, {limit.MaxLogLimit + 1, 0, 0}, {limit.MaxLimit, 0, 0}, {limit.MaxLimit + 1, 0, 0}, {-1, 0, 0}, {5, -1, 0}, {5, 0, -1},
	}
	for _, l := range []limit.CallerLimit{
		{Algorithm: limit.TokenBucket, Window: time.Hour, OnFailure: limit.FailDeny},
		{Algorithm: limit.LeakyBucket, Window: time.Second, Durability: limit.DurabilityAsync},
		{Algorithm: limit.FixedWindow, Calendar: limit.CalendarMonth, Timezone: "Asia/Tokyo"},
		{Algorithm: limit.FixedWindow, Calendar: limit.CalendarMonth, BillingDay: 17},
		{Algorithm: limit.FixedWindow, Window: time.Hour, Starts: limit.StartsFirstRequest, Durability: limit.DurabilityDisk},
		{Algorithm: limit.SlidingWindowLog, Window: time.Hour},
		{Algorithm: limit.SlidingWindowCounter, Window: time.Hour},
		{Algorithm: limit.SlidingWindow, Window: time.Hour},
		{Algorithm: limit.Concurrency},
	} {
		l.Name = "credits"
		var known []*CallerRule
		with := func(n numbers) limit.CallerLimit {
			l.Limit, l.Burst, l.Estimate = n.limit, n.burst, n.estimate
			return l
		}
		for _, n := range all {
			if c, err := CompileCallerLimit(with(n)); err == nil {
				known = append(known, c)
			}
		}
		for _, n := range all {
			want, wantErr := CompileCallerLimit(with(n))
			for _, c := range known {
				got, err := c.WithNumbers(with(n))
				if !reflect.DeepEqual(err, wantErr) || err == nil && !reflect.DeepEqual(searchedParts(got), searchedParts(want)) {
					t.Errorf("%+v from %+v: the result differs; the error is %v, want %v", with(n), c.Rule().Spec, err, wantErr)
				}
			}
		}
	}
}

// searchedParts returns what matching a request reads of a CallerRule.
func searchedParts(c *CallerRule) []any {
	return []any{c.tier.plan, c.tier.limits, c.tier.tier, c.tier.stems, c.claimedOrigin().byAddress}
}
