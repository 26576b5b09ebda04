package requests

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

func validate(l limit.CallerLimit) error {
	_, err := algorithm.NewRule(limit.Spec{Algorithm: l.Algorithm, Limit: l.Limit, Window: l.Window, Burst: l.Burst})
	return err
}

func TestLawEveryNumberFitsAndValidLimitsStay(t *testing.T) {
	edges := rapid.SampledFrom([]int64{limit.MaxLogLimit, limit.MaxLogLimit + 1, limit.MaxLimit - 1, limit.MaxLimit, math.MaxInt64})
	numbers := rapid.OneOf(edges, rapid.Int64Min(1))
	rapid.Check(t, func(t *rapid.T) {
		given := limit.CallerLimit{
			Algorithm: limit.Algorithm(rapid.IntRange(int(limit.TokenBucket), int(limit.SlidingWindowCounter)).Draw(t, "algorithm")),
			Limit:     numbers.Draw(t, "limit"),
			Window:    time.Duration(rapid.Int64Range(int64(limit.MinWindow), int64(limit.MaxWindow/2)).Draw(t, "window")),
		}
		if given.Algorithm == limit.TokenBucket || given.Algorithm == limit.LeakyBucket {
			given.Burst = numbers.Draw(t, "burst")
		}
		fitted := given
		FitLimit(&fitted)
		if err := validate(fitted); err != nil {
			t.Fatalf("%+v: %v", fitted, err)
		}
		if validate(given) == nil && fitted != given || fitted.Limit != min(given.Limit, limit.MaxLimit) {
			t.Fatalf("%+v has become %+v", given, fitted)
		}
	})
}

func TestAnUnlimitedLeakyBucketGetsAQueue(t *testing.T) {
	l := limit.CallerLimit{Algorithm: limit.LeakyBucket, Limit: math.MaxInt64, Window: time.Minute}
	FitLimit(&l)
	if err := validate(l); err != nil || l.Burst != limit.MaxLimit-1 {
		t.Errorf("got %+v and the error %v, want the largest burst", l, err)
	}
}
