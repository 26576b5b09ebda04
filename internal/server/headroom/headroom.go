// Package headroom decides how far a node's heap may grow between garbage collections.
//
// By default, Go collects whenever the heap has doubled. That suits neither a large nor a small node:
//
//   - A large heap consists mostly of counters. They have no pointers, so they add almost nothing to the cost of a
//     collection, and doubling them would only waste memory.
//   - A node with few counters has a small heap, so under overload it collects about twice a second. Each collection
//     scans the stacks of all queued requests, and on a slow CPU it takes long enough for forwarded checks to time out.
//
// The memory limit of the process (GOMEMLIMIT) still applies.
package headroom

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	// A node may allocate as much between collections as the collector has to scan, but at least
	// idleHeadroom, or busyHeadroom while it is busy.
	idleHeadroom = 12 << 20
	busyHeadroom = 64 << 20

	// GOGC is at least minPercent, so a large heap gets more headroom. It is at most defaultPercent, or
	// maxPercent while the node is busy, so a very small heap gets less.
	minPercent     = 10
	defaultPercent = 100
	maxPercent     = 400
	// GOGC is a multiple of percentStep, so that it does not change with every collection.
	percentStep = 5

	interval = time.Second
	// busyFor is how long a node counts as busy after a request had to wait.
	busyFor = 10 * time.Second
)

// Tune adjusts GOGC for the whole process, so only a program that is nothing but a node may call it. The queued
// callback returns how many requests have had to wait so far. When ctx ends, Tune restores the default and returns.
func Tune(ctx context.Context, queued func() uint64) {
	t := tuner{queued: queued, heap: measureHeap, setPercent: debug.SetGCPercent}
	t.run(ctx)
}

type tuner struct {
	queued     func() uint64
	heap       func() heap
	setPercent func(int) int

	latest     heap // as measured after the latest collection
	percent    int
	lastQueued uint64
	busyUntil  time.Time
}

func (t *tuner) run(ctx context.Context) {
	t.percent = defaultPercent
	defer t.apply(defaultPercent)
	for {
		select {
		case now := <-timing.NextMultiple(interval):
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
	headroom, most := uint64(idleHeadroom), uint64(defaultPercent)
	if now.Before(t.busyUntil) {
		headroom, most = busyHeadroom, maxPercent
	}
	// The scanned size grows with the garbage. Reading it at every tick would move the next collection ever further away.
	if h := t.heap(); h.collections != t.latest.collections {
		t.latest = h
	}
	h := t.latest
	percent := 100 * max(headroom, h.scanned) / max(1, h.live)
	percent -= percent % percentStep
	return int(min(max(percent, minPercent), most))
}

// apply skips a value that is already set, because setting it stops all goroutines for a moment.
func (t *tuner) apply(percent int) {
	if percent != t.percent {
		t.percent = percent
		t.setPercent(percent)
	}
}

// heap has the sizes of the heap, in bytes. Both include the stacks and the globals.
type heap struct {
	live    uint64 // at the last collection; GOGC is a percentage of it
	scanned uint64 // what may contain pointers, including the garbage since then

	collections uint64 // so far
}

func measureHeap() heap {
	samples := []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/gc/scan/total:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/scan/stack:bytes"},
		{Name: "/gc/scan/globals:bytes"},
	}
	metrics.Read(samples)
	h := heap{collections: samples[0].Value.Uint64(), scanned: samples[1].Value.Uint64()}
	for _, sample := range samples[2:] {
		h.live += sample.Value.Uint64()
	}
	return h
}
