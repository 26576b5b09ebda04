package ringlimittest_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// drawBlockingRules returns one to three rules, most of them with block_for.
func drawBlockingRules(t *rapid.T) []rules.Rule {
	algorithms := []limit.Algorithm{
		limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter,
	}
	drawn := make([]rules.Rule, rapid.IntRange(1, 3).Draw(t, "rules"))
	for i := range drawn {
		drawn[i] = rules.Rule{
			Name:      fmt.Sprint("rule-", i),
			Algorithm: rapid.SampledFrom(algorithms).Draw(t, "algorithm"),
			Limit:     rapid.Int64Range(1, 6).Draw(t, "limit"),
			Window:    rapid.SampledFrom([]time.Duration{time.Minute, time.Second, time.Hour}).Draw(t, "window"),
			BlockFor:  rapid.SampledFrom([]time.Duration{2 * time.Second, time.Minute, 3 * time.Hour, 0}).Draw(t, "block_for"),
		}
	}
	return drawn
}

// A client that waits as long as it was told is allowed, and it would not have been allowed sooner.
func TestLawRetryAfterIsWhenTheClientIsAllowed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := ringlimittest.New(rules.MustNew(rules.Tier("default", drawBlockingRules(t)...)))
		check := func(cost int64, peek bool) limit.Verdict {
			v, err := l.Check(t.Context(), limit.Request{Key: "a", Cost: cost, Peek: peek})
			if err != nil {
				t.Fatal(err)
			}
			return v
		}
		for range 30 {
			l.Advance(time.Duration(rapid.IntRange(0, 3000).Draw(t, "pause")) * time.Millisecond)
			cost := rapid.Int64Range(1, 3).Draw(t, "cost")
			told := check(cost, rapid.IntRange(0, 4).Draw(t, "peek") == 4)
			if told.RetryAfter == 0 || rapid.Bool().Draw(t, "impatient") {
				continue
			}
			early := min(time.Millisecond, told.RetryAfter)
			l.Advance(told.RetryAfter - early)
			if check(cost, true).Allowed {
				t.Fatalf("told %+v, but allowed sooner", told)
			}
			l.Advance(early)
			if v := check(cost, false); !v.Allowed {
				t.Fatalf("told %+v, and then %+v", told, v)
			}
		}
	})
}
