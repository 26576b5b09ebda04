package sorting_test

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/base/sorting"
)

func TestLawAgreesWithPackageSlices(t *testing.T) {
	byTens := func(a, b int) int { return cmp.Compare(a/10, b/10) }
	rapid.Check(t, func(t *rapid.T) {
		numbers := rapid.SliceOf(rapid.IntRange(0, 99)).Draw(t, "numbers")
		want := slices.Sorted(slices.Values(numbers))
		if got := sorting.Sorted(slices.Values(numbers), cmp.Compare[int]); !slices.Equal(got, want) {
			t.Errorf("Sorted returns %v, want %v", got, want)
		}

		want = slices.SortedStableFunc(slices.Values(numbers), byTens)
		sorting.Stable(numbers, byTens)
		if !slices.Equal(numbers, want) {
			t.Errorf("Stable leaves %v, want %v", numbers, want)
		}
	})
}
