package main

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestSidesTakeTurnsWithTheSameKeys(t *testing.T) {
	dir := t.TempDir()
	bubble.Test(t, func(t *testing.T) {
		var turns []string
		keys := map[string][]string{}
		start := func(_ context.Context, s *side, w *workload) error {
			s.addCallers(w, func() traffic.Checker {
				return func(key string) (traffic.Outcome, error) {
					time.Sleep(3 * time.Millisecond)
					turns = append(turns, s.name)
					keys[s.name] = append(keys[s.name], key)
					return traffic.Allowed, nil
				}
			})
			return nil
		}
		a := &side{setup: setup{name: "a", start: start}}
		b := &side{setup: setup{name: "b", start: start}}
		w := &workload{limit: 100, keys: 10, callers: 1}
		if err := measure(t.Context(), &options{rounds: 2, slice: 30 * time.Millisecond}, dir, w, []*side{a, b}); err != nil {
			t.Fatal(err)
		}
		if turns = slices.Compact(turns); !slices.Equal(turns, []string{"a", "b", "a", "b"}) {
			t.Errorf("the turns are %v", turns)
		}
		if !slices.Equal(keys["a"], keys["b"]) {
			t.Errorf("a got %v, and b got %v", keys["a"], keys["b"])
		}
		if len(b.samples) != 2 || b.warmUp.Allowed != 20 || int(b.warmUp.Total()+b.tally.Total()) != len(keys["b"]) {
			t.Errorf("%d checks gave %d samples; warm-up: %v; turns: %v", len(keys["b"]), len(b.samples), b.warmUp, b.tally)
		}
	})
}
