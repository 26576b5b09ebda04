package algorithm

import (
	"testing"

	"pgregory.net/rapid"
)

// onDisk returns a counter as a node reads it from its disk, that seems to be so old by its clock.
func (x *subject) onDisk(age int64, w Shipped) State {
	return x.rule.Receive(x.rule.Ship(x.rule.Receive(w, x.now-age), x.now), x.now)
}

// A disk that was away harms nobody: an earlier state, merged into what came of it, refuses
// nothing that would have been admitted, unless something was refunded since.
func TestStaleDiskIsNoStricter(t *testing.T) {
	everyShipped(t, func(t *rapid.T, x *subject) {
		w, wrote := x.rule.Ship(x.state, x.now), x.now
		for range rapid.IntRange(0, 10).Draw(t, "since") {
			x.pass(t)
			x.state, _ = x.rule.Take(x.state, x.now, x.nearCost(t))
		}
		merged := x.rule.Merge(frozen(x.state), x.onDisk(x.now-wrote, w), x.now)
		x.later(t, func() bool {
			cost := x.nearCost(t)
			if with, without := x.rule.Peek(merged, x.now, cost), x.rule.Peek(x.state, x.now, cost); with.Allowed != without.Allowed || with.Remaining != without.Remaining {
				t.Fatalf("cost %d at %d: %+v; without the disk %+v", cost, x.now, with, without)
			}
			return true
		})
	})
}

// If the clock was set back since a counter was written, it seems younger than it is. That frees
// nothing early.
func TestDiskAndAClockSetBack(t *testing.T) {
	everyShipped(t, func(t *rapid.T, x *subject) {
		w, wrote, end := x.rule.Ship(x.state, x.now), x.now, x.state.B
		x.pass(t)
		age := x.now - wrote
		read := x.onDisk(drawEdge(t, "seems", 0, age, 0, age/2), w)
		x.later(t, func() bool {
			if x.aligned() && x.now >= end {
				return false // the next window may differ
			}
			cost := x.nearCost(t)
			if got, want := x.rule.Peek(read, x.now, cost), x.rule.Peek(x.state, x.now, cost); got.Allowed && !want.Allowed || got.Remaining > want.Remaining {
				t.Fatalf("cost %d at %d: %+v; by the right clock %+v", cost, x.now, got, want)
			}
			return true
		})
	})
}
