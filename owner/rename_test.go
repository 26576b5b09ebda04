package owner

import (
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Only one counter of a large table has a copy, so its chunk never fills.
func TestRenamedYieldsACopyBeforeItIsStale(t *testing.T) {
	now := start
	tab := holding(Config{Partitions: 4, Now: func() int64 { return now }})
	rule := mustRule(t, per(10, time.Hour, limit.FixedWindow))
	for i := range 20_000 {
		if _, err := answer(tab, now, on(tab, key(i), rule)); err != nil {
			t.Fatal(err)
		}
	}
	var copiedAt int64
	onlyFirst := func(*Entry) iter.Seq[[]byte] {
		now += int64(50 * time.Microsecond)
		var names [][]byte
		if copiedAt == 0 {
			copiedAt = now
			names = append(names, []byte("copy"))
		}
		return slices.Values(names)
	}
	chunks := 0
	for range tab.Renamed(100, onlyFirst) {
		chunks++
		if age := time.Duration(now - copiedAt); age > 50*time.Millisecond {
			t.Errorf("the copy is %v old", age)
		}
	}
	if chunks != 1 {
		t.Errorf("%d chunks, want 1", chunks)
	}
}
