package judge

import (
	"math"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// thawed judges what a paused process charged when it woke. A charge without an
// answer shows as a key that was refused early. What was asked while no
// process was stopped may have been charged and its answer lost, as ever; what is
// missing beyond that was asked during a pause, and charged after it.
func (c *Case) thawed(t *tally, events []history.Event) Line {
	missing, keys, total := c.untold(t), int64(0), int64(0)
	stops := pauses(events)
	for r := range c.History.Records() {
		if missing[r.Key] > 0 && !r.ByOwner() && !stops.at(r.Call) {
			missing[r.Key] -= int64(r.Cost)
		}
	}
	for _, m := range missing {
		if m > 0 {
			keys++
			total += m
		}
	}
	return bound("charged by a process that woke, without an answer", 0, total, "%d keys", keys)
}

// untold is, for each key that was used up, what was charged beyond what owners
// and on_failure were seen to admit.
func (c *Case) untold(t *tally) map[uint32]int64 {
	missing := map[uint32]int64{}
	for key, a := range t.accounts {
		class := c.Keys.Class(key)
		if class.Algorithm == "token_bucket" || class.Algorithm == "leaky_bucket" {
			continue // what comes back meanwhile blurs it
		}
		if m := Capacity(class) - a.owner - a.fallback; a.refused && m > 0 {
			missing[key] = m
		}
	}
	return missing
}

// fence is how long a process may be stopped without noticing: it looks for a gap
// of a second, every 100 ms, and what it finds after a shorter one is merely
// late.
const fence = int64(1500 * time.Millisecond)

// pauses are the times during which any process was stopped for longer than the
// fence.
func pauses(events []history.Event) (all stretches) {
	since := map[int]int64{}
	for _, e := range events {
		switch e.Kind {
		case history.Paused:
			since[e.Node] = e.At
		case history.Resumed:
			if s := (stretch{since[e.Node], e.At}); s.to-s.from > fence {
				all = append(all, s)
			}
			delete(since, e.Node)
		}
	}
	for _, from := range since {
		all = append(all, stretch{from, math.MaxInt64})
	}
	return all
}
