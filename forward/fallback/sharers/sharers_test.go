package sharers

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestLawTheCountIsTheLargestRecentNumber(t *testing.T) {
	const stepsReserved = 3
	rapid.Check(t, func(t *rapid.T) {
		history := rapid.SliceOf(rapid.IntRange(1, 6)).Draw(t, "members")
		var count Count
		for i, members := range history {
			now := int64(i) * int64(Reserved) / stepsReserved
			if fell := count.Set(now, members); fell != (i > 0 && members < history[i-1]) {
				t.Fatalf("step %d: Set returned %v", i, fell)
			}
			want := slices.Max(history[max(0, i-stepsReserved) : i+1])
			if got := count.At(now); got != want {
				t.Fatalf("step %d: got %d, want %d", i, got, want)
			}
		}
	})
}
