package sidebyside

import (
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

func TestLawEachKeyRunsInOrder(t *testing.T) {
	const skipped = 0
	rapid.Check(t, func(t *rapid.T) {
		keys := rapid.SliceOfN(rapid.IntRange(skipped, 5), 0, 300).Draw(t, "keys")
		want := map[int][]int{}
		for i, key := range keys {
			if key != skipped {
				want[key] = append(want[key], i)
			}
		}
		var mu sync.Mutex
		got := map[int][]int{}
		Run(len(keys), func(i int) (string, bool) { return strconv.Itoa(keys[i]), keys[i] != skipped }, func(i int) {
			mu.Lock()
			defer mu.Unlock()
			got[keys[i]] = append(got[keys[i]], i)
		})
		if !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("ran %v, want %v", got, want)
		}
	})
}

// A check of a batch costs no more than its goroutine.
func TestRunAllocatesLittle(t *testing.T) {
	keys := make([]string, maxAsking)
	for i := range keys {
		keys[i] = strconv.Itoa(i)
	}
	got := testing.AllocsPerRun(100, func() { Run(len(keys), func(i int) (string, bool) { return keys[i], true }, func(int) {}) })
	if most := 1.5 * float64(len(keys)); got > most {
		t.Errorf("%v allocations for %d checks, want at most %v", got, len(keys), most)
	}
}
