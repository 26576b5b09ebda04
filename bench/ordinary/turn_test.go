package main

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/internal/bubble"
)

// A fakeServer answers after a fixed time, and uses 5 µs of CPU time for each check.
type fakeServer struct {
	checks atomic.Int64
	answer func(n int64) (outcome, error)
}

const fakeLatency = 3 * time.Millisecond // no check ends at the edge of a slice

func (f *fakeServer) check(string) (outcome, error) {
	time.Sleep(fakeLatency)
	n := f.checks.Add(1)
	if f.answer == nil {
		return allowed, nil
	}
	return f.answer(n)
}

func (f *fakeServer) usage() (usage, error) {
	return usage{server: time.Duration(f.checks.Load()) * 5 * time.Microsecond}, nil
}

func TestTurnMeasuresOnlyTheSlice(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var server fakeServer
		turn := turn{keys: keyRange{count: 10}, slice: 300 * time.Millisecond, maxChecks: 1e6}
		s, tally, err := turn.run(t.Context(), []checker{server.check, server.check}, server.usage)
		if err != nil {
			t.Fatal(err)
		}
		if s.checks != 200 || serverCPU(s) != 5 || s.took != turn.slice || s.p50 != fakeLatency || s.p99 != fakeLatency {
			t.Errorf("got %+v; want 200 checks of 5 µs each", s)
		}
		if tally.allowed != server.checks.Load() || tally.allowed <= 200 {
			t.Errorf("the tally has %d of %d checks; want those of the lead-in too", tally.allowed, server.checks.Load())
		}
	})
}

func TestTurnCountsEveryOutcomeAndEndsAtMaxChecks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		timeout := errors.New("timeout")
		server := fakeServer{answer: func(n int64) (outcome, error) {
			switch {
			case n <= 1:
				return allowed, timeout
			case n <= 3:
				return denied, nil
			case n <= 6:
				return fellBack, nil
			}
			return allowed, nil
		}}
		turn := turn{keys: keyRange{count: 10}, slice: time.Hour, maxChecks: 100}
		s, got, err := turn.run(t.Context(), []checker{server.check}, server.usage)
		want := tally{allowed: 94, denied: 2, fellBack: 3, failed: 1, firstError: timeout}
		if got != want || err != nil || s.took != 100*fakeLatency-leadIn {
			t.Errorf("after %v: %v, %v; want %v", s.took, got, err, want)
		}
	})
}

// However fast a side is, a saturated turn leaves every key some tokens.
func TestSaturatedTurnsDoNotRunOutOfTokens(t *testing.T) {
	for _, w := range workloads() {
		if w.kind == idle || !w.saturated() {
			continue
		}
		used := map[string]int64{}
		for round := range 2 {
			turn := w.turn(round, time.Hour)
			for n := range turn.maxChecks {
				used[turn.key(n)]++
			}
		}
		for key, tokens := range used {
			if tokens+1 > w.limit { // the warm-up takes one
				t.Errorf("%s: %s is checked %d times", w.title, key, tokens)
			}
		}
	}
}

func TestCheckEach(t *testing.T) {
	var mu sync.Mutex
	var keys []string
	record := func(key string) (outcome, error) {
		mu.Lock()
		defer mu.Unlock()
		keys = append(keys, key)
		return allowed, nil
	}
	got := checkEach(t.Context(), keyRange{first: 7, count: 3}, []checker{record, record})
	slices.Sort(keys)
	if got != (tally{allowed: 3}) || !slices.Equal(keys, []string{load.Name(7), load.Name(8), load.Name(9)}) {
		t.Errorf("checked %v: %v", keys, got)
	}

	calls := 0
	dead := func(string) (outcome, error) {
		calls++
		return 0, errors.New("refused")
	}
	if got := checkEach(t.Context(), keyRange{count: 1000}, []checker{dead}); got.failed != 1000 || calls > 10 {
		t.Errorf("after %d calls to a dead server: %v", calls, got)
	}
}
