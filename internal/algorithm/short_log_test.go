package algorithm

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

// Law: a log that is coarsened after every request counts at least what an exact log counts. It counts at most 2/stamps of
// its highest usage more.
func TestLawCoarseLogCountsLittleMore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		stamps := rapid.IntRange(2, 30).Draw(t, "stamps")
		rule := slidingRule(t, limit.SlidingWindowLog, limit.MaxLogLimit, time.Second)
		var coarse, exact State
		var peak int64
		now := start
		for range 100 {
			for range rapid.IntRange(1, 3).Draw(t, "requests") {
				now += rapid.Int64Range(0, int64(time.Second)/16).Draw(t, "pause")
				cost := rapid.Int64Range(1, 50).Draw(t, "cost")
				coarse, _ = rule.Take(coarse, now, cost)
				exact, _ = rule.Take(exact, now, cost)
				peak = max(peak, rule.Used(rule, coarse, now))
			}
			before := frozen(coarse)
			shortened := rule.Coarsen(coarse, stamps)
			if !slices.Equal(coarse.Log, before.Log) || len(shortened.Log) != stamps || shortened.C > int64(stamps) {
				t.Fatalf("%+v was coarsened to %+v, and is now %+v", before, shortened, coarse)
			}
			coarse = shortened
			excess := rule.Used(rule, coarse, now) - rule.Used(rule, exact, now)
			if excess < 0 || excess > 2*peak/int64(stamps) {
				t.Fatalf("%d stamps count %d too many, after a peak of %d", stamps, excess, peak)
			}
		}
	})
}

// Law: a SlidingWindow is a log that is coarsened to MaxExact stamps after every charge.
func TestLawASlidingWindowIsACoarsenedLog(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int64Range(1, 2000).Draw(t, "limit")
		window, log := slidingRule(t, limit.SlidingWindow, n, time.Second), slidingRule(t, limit.SlidingWindowLog, n, time.Second)
		var got, want State
		now := start
		for range 150 {
			now += rapid.Int64Range(1, int64(time.Second)/20).Draw(t, "pause")
			cost := rapid.Int64Range(1, 1+n/40).Draw(t, "cost")
			if rapid.IntRange(0, 9).Draw(t, "kind") == 0 {
				at := now - rapid.Int64Range(1, int64(time.Second)).Draw(t, "age")
				got = window.SpendAt(got, now, at, cost)
				want = log.SpendAt(want, now, at, cost)
			} else {
				got, _ = window.Take(got, now, cost)
				want, _ = log.Take(want, now, cost)
			}
			want = log.Coarsen(want, MaxExact)
			if a, b := window.Ship(got, now).Log, log.Ship(want, now).Log; !slices.Equal(a, b) || len(got.Log) > MaxExact+1 {
				t.Fatalf("got %v in a buffer of %d, want %v", a, len(got.Log), b)
			}
		}
	})
}

func TestASlidingWindowAllowsAJobWithinItsLimit(t *testing.T) {
	for _, tt := range []struct{ limit, job int64 }{{100, 80}, {21, 20}, {25, 20}, {500, 450}, {5_000_000, 900}} {
		rule := mustRule(t, limit.Spec{Algorithm: limit.SlidingWindow, Limit: tt.limit, Window: time.Minute})
		cost := max(1, tt.limit/1000)
		var state State
		for minute := range int64(10) {
			for i := range tt.job {
				var v limit.Verdict
				state, v = rule.Take(state, start+minute*int64(time.Minute)+i*int64(20*time.Millisecond), cost)
				if !v.Allowed {
					t.Fatalf("limit %d: request %d of minute %d was denied", tt.limit, i, minute)
				}
			}
		}
	}
}

// Stored data and the previous release have these bytes, so they must not change.
func TestASlidingWindowIsEncodedForTheReleasedVersion(t *testing.T) {
	for want, spec := range map[string]limit.Spec{
		`{"algorithm":"sliding_window_log","limit":20,"window":1000000000,"nominal":{"valid":false,"limit":0,"burst":20}}`: {
			Algorithm: limit.SlidingWindow, Limit: 20, Window: time.Second,
		},
		`{"algorithm":"sliding_window_counter","limit":21,"window":1000000000,"nominal":{"valid":true,"limit":3,"burst":20}}`: {
			Algorithm: limit.SlidingWindow, Limit: 21, Window: time.Second, Nominal: limit.Nominal{Valid: true, Limit: 3},
		},
	} {
		if got := string(EncodeSpec(spec)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if parsed, err := ParseSpec([]byte(want)); err != nil || parsed != spec {
			t.Errorf("%s was parsed as %+v, %v", want, parsed, err)
		}
	}
}
