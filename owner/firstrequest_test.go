package owner

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// Law: after a reset, a copy of the old window neither comes back nor adds its count to the new window.
func TestLawCopiesOfFirstRequestWindows(t *testing.T) {
	rule := mustRule(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 1000, Window: time.Minute, Starts: limit.StartsFirstRequest})
	for seed := range uint64(longtest.Size(histories/10, histories)) {
		r := rand.New(rand.NewPCG(seed, 1))
		holder := newSingle(t, rule, Holding)
		copies, now := holder.live(r, minuteStart, 1+r.IntN(30))
		merged := newSingle(t, rule, Acquiring).merge(now, Copied, pick(r, copies, r.IntN(8))...)
		if got, want := merged.left(now), holder.left(now); got != want {
			t.Fatalf("seed %d: %v are left, want %v", seed, got, want)
		}
	}
}

func TestReportsOpenAndKeepWindowsOfTheirOwnLength(t *testing.T) {
	rule := func(window time.Duration) *algorithm.Rule {
		return mustRule(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Window: window, Starts: limit.StartsFirstRequest})
	}
	table, now := newSingle(t, rule(time.Minute), Holding), minuteStart
	decide := func(c algorithm.Charge) (v limit.Verdict) {
		t.Helper()
		c.Counter, c.Cost = []byte("k"), 1
		if err := table.Decide(now, &Call{ID: Seed(0).ID(c.Counter), Charge: c}, &v); err != nil {
			t.Fatal(err)
		}
		return v
	}
	report := func(serial uint64, rounded, exact time.Duration) {
		t.Helper()
		hold := algorithm.HoldRef{Requester: 1, Serial: serial, Kind: algorithm.Exact}
		decide(algorithm.Charge{Mode: algorithm.Settle, Rule: rule(rounded), Window: exact, Age: 10 * time.Second, Hold: hold})
	}
	report(1, 11*time.Second, 9*time.Second) // its window is over
	report(2, time.Minute, 50*time.Second)
	report(3, time.Hour, 55*time.Minute)
	v := decide(algorithm.Charge{Mode: algorithm.Peek, Rule: rule(time.Second), Window: time.Second})
	if v.Remaining != 8 || v.ResetAfter != 40*time.Second {
		t.Errorf("got %+v, want 8 for 40s", v)
	}
}
