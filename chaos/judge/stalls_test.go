package judge

import (
	"testing"

	"github.com/ringlimit/ringlimit/chaos/history"
)

func TestStallExcusesOnlyMissedDeadlines(t *testing.T) {
	c := newCase(class("sliding_window_log", 100))
	c.Bounds.Extra.ByEvents = true
	c.History.Mark(history.Event{At: ms, Took: 200 * ms, Kind: history.Stalled, Node: 1})
	c.admit(0, 101)
	c.History.Add(verdict(1, 100*ms, false, history.Fallback), verdict(1, 400*ms, false, history.Fallback))
	lines := Judge(c)
	expect(t, find(t, lines, "beyond what happened"), 1, true)
	expect(t, find(t, lines, "during a stall"), 1, false)
	expect(t, find(t, lines, "without an owner's verdict"), 1, true)
}

func TestCallInStallCountsTwiceOnlyWithKill(t *testing.T) {
	for killedAt, short := range map[int64]float64{190 * ms: 0, 300 * ms: 0, 400 * ms: 1} {
		c := newCase(class("sliding_window_log", 10))
		c.History.Mark(history.Event{At: ms, Took: 200 * ms, Kind: history.Stalled, Node: 1})
		c.History.Mark(history.Event{At: killedAt, Kind: history.Killed, Node: 2})
		c.admit(0, 8)
		c.History.Add(verdict(0, 100*ms, true, history.Fallback), verdict(0, 500*ms, false, history.Owner))
		expect(t, find(t, Judge(c), "refused below"), short, short > 0)
	}
}
