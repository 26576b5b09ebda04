package main

import (
	"testing"
	"time"
)

// However fast a side is, a saturated turn leaves every key some tokens.
func TestSaturatedTurnsDoNotRunOutOfTokens(t *testing.T) {
	for _, w := range workloads() {
		if !w.saturated() {
			continue
		}
		used := map[string]int64{}
		for round := range 2 {
			turn := w.turn(round, time.Hour)
			for n := range turn.MaxChecks {
				used[turn.Key(n)]++
			}
		}
		for key, tokens := range used {
			if tokens+1 > w.limit { // the warm-up takes one
				t.Errorf("%s: %s is checked %d times", w.title, key, tokens)
			}
		}
	}
}
