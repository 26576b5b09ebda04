package ringlimittest_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// spend has a customer send calls for two hours, at random times, that would cost load times its limit. Costs are
// log-normal: half are below 1,000, the mean is 1,650, one in ten is above 3,600 and one in a hundred above 10,000. A
// call takes a second, and one more for each 100 tokens. The results are percents: what was spent in the mean of
// what was asked for or allowed, whichever is less, and in the worst minute of the limit.
func spend(t *testing.T, algorithm limit.Algorithm, tokensAMinute, estimate int64, load float64) (mean, worst float64) {
	const minutes, step = 120, 100 * time.Millisecond
	l := ringlimittest.New(rules.MustNew(rules.Tier("default",
		rules.Rule{Name: "tokens", Algorithm: algorithm, Limit: tokensAMinute, Window: time.Minute, Estimate: estimate})))
	random := rand.New(rand.NewPCG(1, 2))
	ends, spent := map[int][]func(){}, map[int64]float64{}
	var asked, all float64
	for now := range int(minutes * time.Minute / step) {
		for _, end := range ends[now] {
			end()
		}
		delete(ends, now)
		if random.Float64() < load*float64(tokensAMinute)/1650*step.Minutes() {
			cost := 1000 * math.Exp(random.NormFloat64())
			asked += cost
			hold, v, err := l.Reserve(t.Context(), limit.Request{Key: "a"})
			if err != nil {
				t.Fatal(err)
			}
			if v.Allowed {
				at := now + 10 + int(cost/10)
				ends[at] = append(ends[at], func() { hold.Settle(int64(cost)) })
				spent[l.Now().Unix()/60] += cost
				all += cost
			}
		}
		l.Advance(step)
	}
	for _, s := range spent {
		worst = max(worst, s)
	}
	return 100 * all / min(asked, float64(minutes*tokensAMinute)), 100 * worst / float64(tokensAMinute)
}

// TestHowLargeAGuessShouldBe gives the table of estimates in docs/internals/benchmarks.md.
func TestHowLargeAGuessShouldBe(t *testing.T) {
	longtest.Skip(t)
	for _, c := range []struct{ limit, estimate int64 }{
		{100_000, 1}, {100_000, 1000}, {100_000, 1650}, {100_000, 3600}, {100_000, 10_000},
		{10_000, 1650}, {3000, 3600},
	} {
		modest, _ := spend(t, limit.SlidingWindowCounter, c.limit, c.estimate, 0.5)
		window, worst := spend(t, limit.SlidingWindowCounter, c.limit, c.estimate, 5)
		bucket, _ := spend(t, limit.TokenBucket, c.limit, c.estimate, 5)
		t.Logf("limit %6d, estimate %5d: at half the limit %3.0f %% pass; at five times the limit a window admits %3.0f %% of it (%3.0f %% in the worst minute), a bucket %3.0f %%",
			c.limit, c.estimate, modest, window, worst, bucket)
		if c.limit == 100_000 && c.estimate == 1650 && (modest < 99 || window < 95 || window > 101) {
			t.Error("the estimate that the documentation advises is no good")
		}
		if c.estimate > c.limit && min(window, bucket) < 90 {
			t.Error("an estimate above the limit keeps a customer from its quota")
		}
	}
}
