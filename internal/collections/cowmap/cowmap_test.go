package cowmap

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

type version struct {
	got  Map[int, int]
	want map[int]int
}

// Each copy behaves like a built-in map, whatever happens to the other copies.
func TestCopiesAreIndependentMaps(t *testing.T) {
	longtest.Checks(t, 20)
	rapid.Check(t, func(t *rapid.T) {
		versions := []version{{want: map[int]int{}}}
		for value := range rapid.IntRange(1, 5).Draw(t, "copies") {
			from := versions[rapid.IntRange(0, len(versions)-1).Draw(t, "from")]
			next := version{from.got, maps.Clone(from.want)}
			edit := new(Edit)
			for range rapid.IntRange(0, 3).Draw(t, "runs") {
				first := rapid.IntRange(0, 300).Draw(t, "first")
				deletes := rapid.Bool().Draw(t, "deletes")
				for i := range rapid.SampledFrom([]int{1, 3, 50, 400, 4000}).Draw(t, "keys") {
					if deletes {
						Delete(&next.got, edit, first+i)
						delete(next.want, first+i)
					} else {
						Put(&next.got, edit, first+i, value+1)
						next.want[first+i] = value + 1
					}
				}
			}
			checkChanged(t, from, next)
			versions = append(versions, next)
		}
		for _, v := range versions {
			if v.got.Len() != len(v.want) || !maps.Equal(maps.Collect(v.got.All()), v.want) {
				t.Fatalf("%d keys, want %d", v.got.Len(), len(v.want))
			}
			for key := range 4400 {
				if v.got.Get(key) != v.want[key] {
					t.Fatalf("key %d has %d, want %d", key, v.got.Get(key), v.want[key])
				}
			}
		}
	})
}

func checkChanged(t *rapid.T, from, to version) {
	var want []int
	for key := range 4400 {
		if from.want[key] != to.want[key] {
			want = append(want, key)
		}
	}
	got := slices.Sorted(Changed(&from.got, &to.got, func(a, b int) bool { return a == b }))
	if !slices.Equal(got, want) {
		t.Fatalf("changed keys are %v, want %v", got, want)
	}
}

func TestChangedSkipsSharedMemory(t *testing.T) {
	var from Map[int, int]
	edit := new(Edit)
	for key := range 100_000 {
		Put(&from, edit, key, 0)
	}
	to := from
	Put(&to, new(Edit), 7, 1)
	compared := 0
	changed := slices.Collect(Changed(&from, &to, func(a, b int) bool {
		compared++
		return a == b
	}))
	if !slices.Equal(changed, []int{7}) || compared > maxKeys {
		t.Errorf("found %v by %d comparisons", changed, compared)
	}
}
