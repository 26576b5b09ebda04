package limit

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Law: a log that is coarsened after every request counts at least what an exact log counts, and at most what
// a log counts whose window is one period longer.
func TestLawCoarseLogExpiresLateButNotMuch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		stamps := rapid.IntRange(2, 9).Draw(t, "stamps")
		window := time.Duration(rapid.IntRange(1000, 1010).Draw(t, "window")) * time.Millisecond
		logRule := func(window time.Duration) *Rule {
			rule, err := NewRule(Spec{Algorithm: SlidingWindowLog, Limit: 1000, Window: window})
			if err != nil {
				t.Fatal(err)
			}
			return rule
		}
		rule, longer := logRule(window), logRule(window+window/time.Duration(stamps-1)+1)
		var coarse, exact, late State
		now := int64(time.Hour)
		for range 100 {
			now += rapid.Int64Range(0, int64(window)/8).Draw(t, "pause")
			cost := rapid.Int64Range(1, 5).Draw(t, "cost")
			var got, most, least Verdict
			coarse, got = rule.Take(coarse, now, cost)
			exact, most = rule.Take(exact, now, cost)
			late, least = longer.Take(late, now, cost)
			if got.Remaining > most.Remaining || got.Remaining < least.Remaining {
				t.Fatalf("%d remain, want from %d to %d", got.Remaining, least.Remaining, most.Remaining)
			}
			coarse = rule.Coarsen(coarse, stamps)
			if len(coarse.Log) != stamps || coarse.C > int64(stamps) {
				t.Fatalf("%d stamps in a log of %d, want at most %d", coarse.C, len(coarse.Log), stamps)
			}
		}
	})
}
