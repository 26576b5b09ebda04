package limiter

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func TestLawASmallDefaultLimitIsAnExactLog(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		n := rapid.Int64Range(1, algorithm.MaxExact).Draw(rt, "limit")
		window := rapid.SampledFrom([]time.Duration{time.Second, time.Hour, 24 * time.Hour}).Draw(rt, "window")
		clock := ringlimittest.New(nil)
		sms := New(clock).Policy("sms", n, window)
		var elapsed time.Duration
		var recent []time.Duration // the allowed requests of the last window
		for range 60 {
			pause := time.Duration(rapid.Int64Range(0, 2*int64(window)/n).Draw(rt, "pause"))
			clock.Advance(pause)
			elapsed += pause
			for len(recent) > 0 && elapsed-recent[0] >= window {
				recent = recent[1:]
			}
			var wait time.Duration
			if int64(len(recent)) == n {
				wait = recent[0] + window - elapsed
			} else {
				recent = append(recent, elapsed)
			}
			v, err := sms.Allow(t.Context(), "alice")
			if err != nil || v.Allowed != (wait == 0) || v.RetryAfter != wait || v.Remaining != n-int64(len(recent)) {
				rt.Fatalf("after %v: %+v, %v; want a wait of %v", elapsed, v, err, wait)
			}
		}
	})
}

func TestUsageCarriesOverBetweenTheLogAndTheCounter(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(nil))
		counter := []Option{Algorithm(limit.SlidingWindowCounter)} // as earlier versions counted
		var used int64
		for _, step := range []struct {
			n    int64
			opts []Option
			want limit.Algorithm
		}{
			{10, counter, limit.SlidingWindowCounter},
			{10, nil, limit.SlidingWindow},
			{100, counter, limit.SlidingWindowCounter},
			{100, []Option{Algorithm(limit.SlidingWindow)}, limit.SlidingWindow},
			{limit.MaxLimit, nil, limit.SlidingWindow},
		} {
			used++
			v, err := rl.Policy("sms", step.n, time.Hour, step.opts...).Allow(t.Context(), "alice")
			if err != nil || v.Remaining != step.n-used || v.Rule.Algorithm != step.want {
				t.Errorf("request %d: %+v by %v, %v", used, v, v.Rule.Algorithm, err)
			}
		}
	})
}
