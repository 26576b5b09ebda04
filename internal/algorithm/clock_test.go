package algorithm

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// Changes of the wall clock after the start do not matter: time is the wall time of the start
// plus what the monotonic clock has counted since (kura#2581).
func TestClockFollowsTheMonotonicClockAlone(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := NewClock()
		begin := c.Now()
		if wall := time.Now().UnixNano(); begin != wall {
			t.Fatalf("starts at %d, want the wall clock's %d", begin, wall)
		}
		time.Sleep(90 * time.Second)
		if got := c.Now() - begin; got != int64(90*time.Second) {
			t.Errorf("counted %v in 90 s", time.Duration(got))
		}
	})
}

func TestClockNeverRunsBack(t *testing.T) {
	c := NewClock()
	last := c.Now()
	for range 1000 {
		now := c.Now()
		if now < last {
			t.Fatalf("ran back from %d to %d", last, now)
		}
		last = now
	}
}

// If the wall clock steps by an hour after the start, a running Clock stays an hour off, and
// counters continue as before.
func TestWallClockSteps(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		right := NewClock()
		for _, step := range []time.Duration{time.Hour, -time.Hour} {
			off := &Clock{since: right.since, unix: right.unix + int64(step)}
			r := mustRule(t, limit.Spec{Algorithm: limit.TokenBucket, Limit: 10, Window: 10 * time.Second})
			s, _ := r.Take(State{}, off.Now(), 10)
			time.Sleep(time.Second)
			if d := off.Now() - right.Now(); d != int64(step) {
				t.Errorf("off by %v, then by %v", step, time.Duration(d))
			}
			s, v := r.Take(s, off.Now(), 1)
			if brief(v) != "yes 0" {
				t.Errorf("off by %v, a second after all was taken: %s", step, brief(v))
			}
			if _, v = r.Take(s, off.Now(), 1); brief(v) != "no 0 in 1s" {
				t.Errorf("off by %v, one more: %s", step, brief(v))
			}
		}
	})
}

// Callers whose time is a little old get no more than there would be without them, and take
// nothing from others (golang/go#71360).
func TestLateCallers(t *testing.T) {
	for _, a := range algorithms() {
		r := mustRule(t, per(a, 10, time.Second))
		honest := admittedIn3s(r, 0)
		mixed := admittedIn3s(r, 0, 700*time.Millisecond, 0, time.Minute)
		if mixed != honest || honest > 10+30 {
			t.Errorf("%v: %d admitted, %d without stale callers", a, mixed, honest)
		}
	}
}

// admittedIn3s counts the admissions if there is a request every millisecond, each with a time
// that is late by so much.
func admittedIn3s(r *Rule, late ...time.Duration) (admitted int) {
	var s State
	for i := range int64(3000) {
		for _, stale := range late {
			var v limit.Verdict
			if s, v = r.Take(s, start+i*int64(time.Millisecond)-int64(stale), 1); v.Allowed {
				admitted++
			}
		}
	}
	return admitted
}

// If the clock steps back by an hour, time stands still for a counter. So nobody waits for
// longer than a normal refill, and no budget is created (kura#2581).
func TestClockStepsBack(t *testing.T) {
	for _, a := range algorithms() {
		r := mustRule(t, per(a, 10, 10*time.Second))
		s, _ := r.Take(State{}, start, 9)
		back := start - int64(time.Hour)
		s, v := r.Take(s, back, 1)
		if brief(v) != "yes 0" {
			t.Errorf("%v an hour ago: %s, want the last one", a, brief(v))
		}
		if _, v = r.Take(s, back, 1); v.Allowed || v.Remaining != 0 || v.RetryAfter > 20*time.Second {
			t.Errorf("%v an hour ago, all used: %s", a, brief(v))
		}
	}
}

// If the clock jumps ahead by an hour, there is one full budget, and no more.
func TestClockJumpsAhead(t *testing.T) {
	for _, a := range algorithms() {
		r := mustRule(t, per(a, 10, 10*time.Second))
		s, _ := r.Take(State{}, start, 10)
		s, v := r.Take(s, start+int64(time.Hour), 10)
		if brief(v) != "yes 0" {
			t.Errorf("%v an hour ahead: %s, want ten", a, brief(v))
		}
		if _, v = r.Take(s, start+int64(time.Hour), 1); v.Allowed {
			t.Errorf("%v an hour ahead: the eleventh got in", a)
		}
	}
}
