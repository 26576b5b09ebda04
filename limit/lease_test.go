package limit

import (
	"testing"
	"time"
)

func TestWhatIsLent(t *testing.T) {
	for _, test := range []struct {
		spec Spec
		tick time.Duration
	}{
		{Spec{Algorithm: SlidingWindowLog, Limit: 400, Window: time.Minute}, 50 * time.Millisecond},
		{Spec{Algorithm: SlidingWindowLog, Limit: 399, Window: time.Minute}, 0},
		{Spec{Algorithm: FixedWindow, Limit: 1000, Calendar: CalendarMonth}, 50 * time.Millisecond},
		{Spec{Algorithm: SlidingWindowCounter, Limit: 1000, Window: time.Second}, 5 * time.Millisecond},
		{Spec{Algorithm: FixedWindow, Limit: 1000, Window: 999 * time.Millisecond}, 0},
		{Spec{Algorithm: TokenBucket, Limit: 60_000, Window: time.Minute, Burst: 2000}, 10 * time.Millisecond},
		{Spec{Algorithm: TokenBucket, Limit: 60_000, Window: time.Minute, Burst: 999}, 0},
		{Spec{Algorithm: LeakyBucket, Limit: 1000, Window: time.Minute, Burst: 999, Police: true}, 50 * time.Millisecond},
		{Spec{Algorithm: LeakyBucket, Limit: 1000, Window: time.Minute, Burst: 999}, 0},
		{Spec{Algorithm: FixedWindow, Limit: MaxLimit, Window: time.Minute}, 0}, // the overdraft of package descriptor
		{Spec{Algorithm: TokenBucket, Window: time.Minute}, 0},
	} {
		if r, err := NewRule(test.spec); err != nil || r.LeaseTick() != test.tick {
			t.Errorf("%+v: %v, %v; want %v", test.spec, r.LeaseTick(), err, test.tick)
		}
	}
}

func TestHeldUnitsRefuseForAMoment(t *testing.T) {
	r, _ := NewRule(Spec{Algorithm: FixedWindow, Limit: 1000, Window: time.Minute})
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
