package algorithm

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Headers and merges look up times just outside the current window. That must not displace the current window.
func TestNeighboringWindowsAreRememberedTogether(t *testing.T) {
	r, err := NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Calendar: limit.CalendarMonth})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, time.March, 30, 12, 0, 0, 0, time.UTC).UnixNano()
	f := r.compiled().strategy.(*fixedWindow)
	allocations := testing.AllocsPerRun(10, func() {
		start, end := f.windowAt(now)
		f.windowAt(start - 1)
		f.windowAt(end)
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
