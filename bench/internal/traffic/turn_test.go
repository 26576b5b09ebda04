package traffic

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// A fakeServer answers after a fixed time, and uses 5 µs of CPU time for each check.
type fakeServer struct {
	checks atomic.Int64
	answer func(n int64) (Outcome, error)
}

const fakeLatency = 3 * time.Millisecond // no check ends at the edge of a slice

func (f *fakeServer) check(string) (Outcome, error) {
	time.Sleep(fakeLatency)
	n := f.checks.Add(1)
	if f.answer == nil {
		return Allowed, nil
	}
	return f.answer(n)
}

func (f *fakeServer) usage() (Usage, error) {
	return Usage{Server: time.Duration(f.checks.Load()) * 5 * time.Microsecond}, nil
}

func TestTurnMeasuresOnlyTheSlice(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var server fakeServer
		turn := Turn{Keys: KeyRange{Count: 10}, Slice: 300 * time.Millisecond, MaxChecks: 1e6}
		s, tally, err := turn.Run(t.Context(), []Checker{server.check, server.check}, server.usage)
		if err != nil {
			t.Fatal(err)
		}
		if s.Checks != 200 || s.Server != time.Millisecond || s.Took != turn.Slice || s.P50 != fakeLatency || s.P99 != fakeLatency {
			t.Errorf("got %+v; want 200 checks of 5 µs each", s)
		}
		if tally.Allowed != server.checks.Load() || tally.Allowed <= 200 {
			t.Errorf("the tally has %d of %d checks; want those of the lead-in too", tally.Allowed, server.checks.Load())
		}
	})
}

func TestTurnCountsEveryOutcomeAndEndsAtMaxChecks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		timeout := errors.New("timeout")
		server := fakeServer{answer: func(n int64) (Outcome, error) {
			switch {
			case n <= 1:
				return Allowed, timeout
			case n <= 3:
				return Denied, nil
			case n <= 6:
				return FellBack, nil
			}
			return Allowed, nil
		}}
		turn := Turn{Keys: KeyRange{Count: 10}, Slice: time.Hour, MaxChecks: 100}
		s, got, err := turn.Run(t.Context(), []Checker{server.check}, server.usage)
		want := Tally{Allowed: 94, Denied: 2, FellBack: 3, Failed: 1, FirstError: timeout}
		if got != want || err != nil || s.Took != 100*fakeLatency-LeadIn {
			t.Errorf("after %v: %v, %v; want %v", s.Took, got, err, want)
		}
	})
}

func TestCheckEach(t *testing.T) {
	var mu sync.Mutex
	var keys []string
	record := func(key string) (Outcome, error) {
		mu.Lock()
		defer mu.Unlock()
		keys = append(keys, key)
		return Allowed, nil
	}
	got := CheckEach(t.Context(), KeyRange{First: 7, Count: 3}, []Checker{record, record})
	slices.Sort(keys)
	if got != (Tally{Allowed: 3}) || !slices.Equal(keys, []string{KeyName(7), KeyName(8), KeyName(9)}) {
		t.Errorf("checked %v: %v", keys, got)
	}

	calls := 0
	dead := func(string) (Outcome, error) {
		calls++
		return 0, errors.New("refused")
	}
	if got := CheckEach(t.Context(), KeyRange{Count: 1000}, []Checker{dead}); got.Failed != 1000 || calls > 10 {
		t.Errorf("after %d calls to a dead server: %v", calls, got)
	}
}

func TestBurstsHaveFiveChecksOfEachKey(t *testing.T) {
	turn := Turn{Keys: KeyRange{Count: 10_000}, Bursts: true}
	checks := map[string]int{}
	for n := range int64(100) {
		checks[turn.Key(n)]++
	}
	for key, count := range checks {
		if count != 5 {
			t.Errorf("%s is checked %d times", key, count)
		}
	}
}

// The checks of the slice count, and those of the lead-in do not.
func TestTurnCountsTheSlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(string) (Outcome, error) {
			time.Sleep(8 * time.Millisecond)
			return Allowed, nil
		}
		turn := Turn{Keys: KeyRange{Count: 10}, Slice: 800 * time.Millisecond}
		s, _, err := turn.Run(t.Context(), []Checker{check, check}, func() (Usage, error) { return Usage{}, nil })
		if err != nil || s.Checks != 200 || s.P50 != 8*time.Millisecond {
			t.Errorf("%+v, %v; want 200 checks of 8 ms", s, err)
		}
	})
}
