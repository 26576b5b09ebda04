package shares

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	now    = int64(1_800_000_000 * time.Second)
	memory = 16 << 10
)

type fataler interface{ Fatalf(string, ...any) }

func smallTable() *Table {
	return NewTable(Config{Memory: memory, OverflowMemory: memory, Now: func() int64 { return now }})
}

func perDay(t fataler, alg limit.Algorithm, n int64) *algorithm.Rule {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: alg, Limit: n, Window: 24 * time.Hour})
	if err != nil {
		t.Fatalf("%v", err)
	}
	return rule
}

func idOf(key string) owner.ID { return owner.Seed(1).ID([]byte(key)) }

func take(t fataler, table *Table, key string, rule *algorithm.Rule) (allowed bool) {
	c := owner.Call{ID: idOf(key), Charge: algorithm.Charge{Counter: []byte(key), Rule: rule, Cost: 1, Mode: algorithm.Take}}
	var v limit.Verdict
	if err := table.Decide(now, &c, &v); err != nil || string(c.Counter) != key {
		t.Fatalf("%s: the call now names %q, error %v", key, c.Counter, err)
	}
	return v.Allowed
}

// Whatever a flood does, every new key is allowed, a kept share is exact, and any other client gets at most one more
// share each time that the overflow table is emptied.
func TestLawAFloodCostsOneSharePerEmptying(t *testing.T) {
	algorithms := []limit.Algorithm{limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowCounter, limit.SlidingWindowLog}
	rapid.Check(t, func(t *rapid.T) {
		rule := perDay(t, rapid.SampledFrom(algorithms).Draw(t, "algorithm"), 3)
		share := int(rule.Capacity())
		table := smallTable()
		allowed := map[string]int{}
		ask := func(key string) {
			if take(t, table, key, rule) {
				allowed[key]++
			}
		}
		ask("early")

		keys, emptyings := 0, 0
		for _, flood := range rapid.SliceOfN(rapid.IntRange(0, 60), 20, 20).Draw(t, "floods") {
			forgotten := table.Forgotten()
			for range flood {
				keys++
				if !take(t, table, fmt.Sprint("flood", keys), rule) {
					t.Fatalf("new key %d is denied", keys)
				}
			}
			ask("early")
			if keys > 300 {
				ask("late")
			}
			if table.Forgotten() > forgotten {
				emptyings++
			}
		}

		if allowed["early"] != share || allowed["late"] > share*(1+emptyings) {
			t.Fatalf("allowed %v with a share of %d and %d emptyings", allowed, share, emptyings)
		}
		if kept, overflow := table.kept.Stats().Bytes, table.overflow.Stats().Bytes; kept > memory*17/16 || overflow > memory*17/16 {
			t.Fatalf("the tables have %d and %d bytes", kept, overflow)
		}
	})
}

// The manual states these numbers of keys.
func TestOverflowIsEmptiedOnlyAfterManyKeys(t *testing.T) {
	long := strings.Repeat("k", 200)
	for algorithm, want := range map[limit.Algorithm]int64{limit.SlidingWindowCounter: 16_000, limit.SlidingWindow: 8000} {
		table := NewTable(Config{Memory: 1, OverflowMemory: 1 << 20, Now: func() int64 { return now }})
		rule := perDay(t, algorithm, 10)
		for i := 0; table.Forgotten() == 0; i++ {
			take(t, table, fmt.Sprint(long, i), rule)
		}
		if got := table.Forgotten(); got < want {
			t.Errorf("%v: emptied after %d keys, want at least %d", algorithm, got, want)
		}
	}
}

func TestRefilledSharesMakeRoomBeforeOthersAreForgotten(t *testing.T) {
	table := NewTable(Config{Memory: 1, OverflowMemory: 1 << 20, Now: func() int64 { return now }})
	daily := perDay(t, limit.FixedWindow, 1)
	take(t, table, "daily", daily)
	for i := range 25_000 { // as if fallback_capacity had denied them
		key := fmt.Sprint(i)
		take(t, table, key, daily)
		refund := owner.Call{ID: idOf(key), Charge: algorithm.Charge{Counter: []byte(key), Rule: daily, Cost: 1, Mode: algorithm.Refund}}
		table.Decide(now, &refund, new(limit.Verdict))
	}
	if take(t, table, "daily", daily) {
		t.Errorf("%d shares were forgotten", table.Forgotten())
	}
}

func TestShareStaysInOverflowWhenRoomReturns(t *testing.T) {
	table, rule := smallTable(), perDay(t, limit.FixedWindow, 1)
	var key string
	for i := 0; !table.MayForget(idOf(key)); i++ {
		key = fmt.Sprint("key", i)
		take(t, table, key, rule)
	}
	table.kept.SetPhase(0, owner.None)
	table.kept.SetPhase(0, owner.Holding)
	if take(t, table, key, rule) {
		t.Error("the client got a second share")
	}
}
