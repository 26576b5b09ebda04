package owner

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A table that keeps changing its seed answers like a table that never does.
func TestRehashChangesNoVerdict(t *testing.T) {
	for _, alg := range []limit.Algorithm{
		limit.TokenBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter, limit.Concurrency,
	} {
		t.Run(alg.String(), func(t *testing.T) {
			spec := limit.Spec{Algorithm: alg, Limit: 5, Window: time.Minute}
			if alg == limit.Concurrency {
				spec = limit.Spec{Algorithm: alg, Limit: 1}
			}
			rule, err := algorithm.NewRule(spec)
			if err != nil {
				t.Fatal(err)
			}
			now := int64(1000 * time.Hour)
			var tables [2]*Table
			for i := range tables {
				tables[i] = NewTable(Config{Partitions: 1, Now: func() int64 { return now }, NoCopies: true})
				tables[i].SetPhase(0, Holding)
			}
			seeds := [2]Seed{1, 1}
			random := rand.New(rand.NewPCG(1, 2))
			var open []algorithm.Charge
			denials := 0
			for step := range 10_000 {
				now += int64(10 * time.Millisecond)
				if step%500 == 0 {
					seeds[1] = Seed(random.Uint64())
					tables[1].Rehash(0, seeds[1], func(ID) bool { return false })
				}
				name := fmt.Appendf(nil, "key-%d", random.IntN(2*rehashSlots))
				charge := algorithm.Charge{Counter: name, Rule: rule, Cost: 2}
				switch {
				case len(open) > 100:
					charge, open = open[0], open[1:]
					charge.Mode = algorithm.Settle
				case alg == limit.Concurrency || step%2 == 0:
					charge.Hold = algorithm.HoldRef{Requester: 1, Serial: uint64(step + 1), Kind: algorithm.Exact}
				}
				var verdicts [2]limit.Verdict
				for i, table := range tables {
					call := Call{ID: seeds[i].ID(charge.Counter), Charge: charge}
					if err := table.Decide(now, &call, &verdicts[i]); err != nil {
						t.Fatal(err)
					}
				}
				want, got := verdicts[0], verdicts[1]
				if got.Allowed != want.Allowed || got.Remaining != want.Remaining {
					t.Fatalf("step %d: got %+v, want %+v", step, got, want)
				}
				if !want.Allowed {
					denials++
				} else if charge.Mode == algorithm.Take && charge.Hold.Kind != algorithm.NoHold {
					open = append(open, charge)
				}
			}
			if denials == 0 {
				t.Error("no call reached its limit")
			}
		})
	}
}

// A reset that comes just before a counter moves has the same effect as a reset that comes just after.
func TestRehashDoesNotUndoAReset(t *testing.T) {
	const (
		oldSeed, newSeed Seed = 1, 2
		now                   = int64(1000 * time.Hour)
	)
	hold := algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Exact}
	for _, alg := range []limit.Algorithm{limit.TokenBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter} {
		rule, err := algorithm.NewRule(limit.Spec{Algorithm: alg, Limit: 10, Window: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		for _, resetFirst := range []bool{false, true} {
			table := NewTable(Config{Partitions: 1, Now: func() int64 { return now }, NoCopies: true})
			table.SetPhase(0, Holding)
			decide := func(seed Seed, name string, charge algorithm.Charge) (v limit.Verdict) {
				charge.Counter = []byte(name)
				charge.Rule = rule
				if err := table.Decide(now, &Call{ID: seed.ID(charge.Counter), Charge: charge}, &v); err != nil {
					t.Fatal(err)
				}
				return v
			}
			reset := func() {
				for _, name := range []string{"reset", "held"} {
					table.NoteReset(now, newSeed.ID([]byte(name)))
					decide(newSeed, name, algorithm.Charge{Mode: algorithm.Refund, Cost: limit.MaxCost})
				}
			}
			remaining := map[string]int64{"untouched": 5, "reset": 9, "held": 7} // after one more check
			for name := range remaining {
				decide(oldSeed, name, algorithm.Charge{Cost: 4})
			}
			decide(oldSeed, "held", algorithm.Charge{Cost: 2, Hold: hold})

			if resetFirst {
				reset()
			}
			table.Rehash(0, newSeed, func(id ID) bool { return table.ResetSince(id, now) })
			if !resetFirst {
				reset()
			}
			for name, want := range remaining {
				if got := decide(newSeed, name, algorithm.Charge{Cost: 1}).Remaining; got != want {
					t.Errorf("%v, reset first: %t: %q has %d left, want %d", alg, resetFirst, name, got, want)
				}
			}
		}
	}
}
