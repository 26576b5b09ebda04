package algorithm

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestWhatIsLent(t *testing.T) {
	for _, test := range []struct {
		spec limit.Spec
		tick time.Duration
	}{
		{limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 400, Window: time.Minute}, 50 * time.Millisecond},
		{limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 399, Window: time.Minute}, 0},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1000, Calendar: limit.CalendarMonth}, 50 * time.Millisecond},
		{limit.Spec{Algorithm: limit.SlidingWindowCounter, Limit: 1000, Window: time.Second}, 5 * time.Millisecond},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1000, Window: 999 * time.Millisecond}, 0},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 60_000, Window: time.Minute, Burst: 2000}, 10 * time.Millisecond},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 60_000, Window: time.Minute, Burst: 999}, 0},
		{limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1000, Window: time.Minute, Burst: 999, Police: true}, 50 * time.Millisecond},
		{limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1000, Window: time.Minute, Burst: 999}, 0},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: limit.MaxLimit, Window: time.Minute}, 0}, // the overdraft of package descriptor
		{limit.Spec{Algorithm: limit.TokenBucket, Window: time.Minute}, 0},
	} {
		if r, err := NewRule(test.spec); err != nil || r.LeaseTick() != test.tick {
			t.Errorf("%+v: %v, %v; want %v", test.spec, r.LeaseTick(), err, test.tick)
		}
	}
}

func TestHeldUnitsRefuseForAMoment(t *testing.T) {
	r, _ := NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 1000, Window: time.Minute})
	s, _ := r.Take(State{}, 0, 990)
	for _, test := range []struct {
		at, wait time.Duration
		cost     int64
	}{{0, 0, 2}, {0, 10 * time.Millisecond, 3}, {time.Minute - 1, 1, 3}, {0, time.Minute, 11}} {
		v := r.Peek(s, int64(test.at), test.cost)
		if r.BesideLent(&v, int64(test.at), test.cost, 8); v.Allowed != (test.wait == 0) || v.RetryAfter != test.wait || v.Remaining != 2 {
			t.Errorf("%+v: %+v", test, v)
		}
	}
}
