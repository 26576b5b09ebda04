package owner

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Refuses says in every phase what a Peek of the holder says, and changes nothing.
func TestRefusesWhatAPeekRefuses(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := int64(1)
		table := NewTable(Config{Partitions: 1, Now: func() int64 { return now }})
		table.SetPhase(0, Holding)
		rules := make([]*algorithm.Rule, 2)
		for i := range rules {
			rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.Algorithm(rapid.IntRange(1, 5).Draw(t, "algorithm")), Limit: rapid.Int64Range(1, 5).Draw(t, "limit"), Window: time.Second})
			if err != nil {
				t.Fatal(err)
			}
			rules[i] = rule
		}
		for range rapid.IntRange(0, 20).Draw(t, "calls") {
			now += rapid.Int64Range(0, int64(300*time.Millisecond)).Draw(t, "passes")
			c := Call{ID: ID{1, 1}, Charge: algorithm.Charge{Counter: []byte("c"), Rule: rules[0], Cost: rapid.Int64Range(1, 3).Draw(t, "cost")}}
			var v limit.Verdict
			if err := table.Decide(now, &c, &v); err != nil {
				t.Fatal(err)
			}
			ask := Call{ID: c.ID, Charge: algorithm.Charge{Counter: c.Counter, Rule: rapid.SampledFrom(rules).Draw(t, "rule"), Cost: rapid.Int64Range(1, 6).Draw(t, "asked"), Mode: algorithm.Peek}}
			var peeked, refused limit.Verdict
			if err := table.Decide(now, &ask, &peeked); err != nil {
				t.Fatal(err)
			}
			exists := table.Stats().Counters > 0
			ask.Mode = algorithm.Take
			table.SetPhase(0, Released)
			got := table.Refuses(now, &ask, &refused)
			if got != (exists && !peeked.Allowed) || got && refused != peeked {
				t.Fatalf("refuses %v by %+v, a peek says %+v", got, refused, peeked)
			}
			table.SetPhase(0, Holding)
		}
	})
}
