// Package headroom makes the garbage collector run less often while a node is short of CPU time.
//
// By default, Go collects whenever the heap has doubled. A node with few counters has a small heap, so
// under overload it collects about twice a second. Each collection scans the stacks of all queued
// requests, and on a slow CPU it takes long enough for forwarded checks to time out.
//
// The memory limit of the process (GOMEMLIMIT) still applies.
package headroom

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// busyHeadroom is how much a busy node may allocate between collections. GOGC is clamped between
	// defaultPercent and maxPercent, so a large heap gets more headroom, and a very small heap gets less.
	busyHeadroom = 64 << 20

	defaultPercent = 100
	maxPercent     = 400

	interval = time.Second
	// busyFor is how long a node counts as busy after a request had to wait.
	busyFor = 10 * time.Second
)

// Tune raises GOGC for the whole process while requests are being queued, and for 10 seconds afterward.
// The queued callback returns how many requests have had to wait so far. When ctx ends, Tune restores the
// default and returns.
func Tune(ctx context.Context, queued func() uint64) {
	t := tuner{queued: queued, liveBytes: liveBytes, setPercent: debug.SetGCPercent}
	t.run(ctx)
}

type tuner struct {
	queued     func() uint64
	liveBytes  func() uint64
	setPercent func(int) int

	percent    int
	lastQueued uint64
	busyUntil  time.Time
}

func (t *tuner) run(ctx context.Context) {
	t.percent = defaultPercent
	defer t.apply(defaultPercent)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case now := <-ticker.C:
			t.apply(t.choose(now))
		case <-ctx.Done():
			return
		}
	}
}

// choose returns the value of GOGC for the next interval.
func (t *tuner) choose(now time.Time) int {
	if queued := t.queued(); queued != t.lastQueued {
		t.lastQueued = queued
		t.busyUntil = now.Add(busyFor)
	}
	if !now.Before(t.busyUntil) {
		return defaultPercent
	}
	percent := 100 * busyHeadroom / max(1, t.liveBytes())
	return int(min(max(percent, defaultPercent), maxPercent))
}

// apply skips a value that is already set, because setting it stops all goroutines for a moment.
func (t *tuner) apply(percent int) {
	if percent != t.percent {
		t.percent = percent
		t.setPercent(percent)
	}
}

// liveBytes returns the size of the live heap, the stacks and the globals at the last collection.
// GOGC is a percentage of this sum.
func liveBytes() (total uint64) {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/scan/stack:bytes"},
		{Name: "/gc/scan/globals:bytes"},
	}
	metrics.Read(samples)
	for _, sample := range samples {
		total += sample.Value.Uint64()
	}
	return total
}
