package timeline

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

type item struct {
	end    time.Time
	digest uint64
}

// second returns the zero Time for 0.
func second(n int) time.Time { return time.Time{}.Add(time.Duration(n) * time.Second) }

func checkAgainstList(t *rapid.T, line Timeline, items []item, now time.Time) {
	var remaining Sum
	var passed, next time.Time
	for _, it := range items {
		isAhead := it.end.After(now)
		if isAhead || it.end.IsZero() {
			remaining = remaining.plus(Sum{1, it.digest})
		}
		if isAhead && (next.IsZero() || it.end.Before(next)) {
			next = it.end
		}
		if !isAhead && it.end.After(passed) {
			passed = it.end
		}
	}
	if got := line.Remaining(now); got != remaining || line.Empty() != (len(items) == 0) {
		t.Fatalf("at %v, %+v remain of %v, want %+v", now, got, items, remaining)
	}
	if gotPassed, gotNext := line.Around(now); !gotPassed.Equal(passed) || !gotNext.Equal(next) {
		t.Fatalf("%v is between %v and %v, want %v and %v", now, gotPassed, gotNext, passed, next)
	}
}

// A Timeline answers like a list of its items, and a change leaves the original alone.
func TestLawTimelineIsAList(t *testing.T) {
	times := rapid.Map(rapid.IntRange(0, 20), second)
	rapid.Check(t, func(t *rapid.T) {
		var line Timeline
		var items []item
		for range 40 {
			oldLine, oldItems := line, slices.Clone(items)
			if len(items) > 0 && rapid.IntRange(0, 2).Draw(t, "action") == 0 {
				i := rapid.IntRange(0, len(items)-1).Draw(t, "item")
				line = line.Remove(items[i].end, items[i].digest)
				items = slices.Delete(items, i, i+1)
			} else {
				it := item{times.Draw(t, "end"), rapid.Uint64().Draw(t, "digest")}
				line = line.Add(it.end, it.digest)
				items = append(items, it)
			}
			now := times.Draw(t, "now")
			checkAgainstList(t, line, items, now)
			checkAgainstList(t, oldLine, oldItems, now)
		}
	})
}

func depth(n *node) int {
	if n == nil {
		return 0
	}
	return 1 + max(depth(n.earlier), depth(n.later))
}

func TestSortedEndsKeepTheTreeShallow(t *testing.T) {
	const items = 2000
	var line Timeline
	for i := range items {
		line = line.Add(second(items+1+i), 0).Add(second(items-i), 0)
	}
	for i := 1; i < 2*items; i += 2 {
		line = line.Remove(second(i), 0)
	}
	if got := depth(line.root); got > 60 { // about 25 are expected
		t.Errorf("%d items have the depth %d", items, got)
	}
}
