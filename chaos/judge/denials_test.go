package judge

import (
	"testing"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

func TestWrongDenialsByTheFallback(t *testing.T) {
	for _, tt := range []struct {
		name, onFailure string
		other           history.Record // beside 8 allowed checks of 10, and the denial at 100 ms, which may count twice
		bound           scenario.Share
		wrong           float64
		broken          bool
	}{
		{"another key is used", "local", verdict(1, 50*ms, true, history.Owner), scenario.Share{}, 1, true},
		{"used up before", "local", verdict(0, 50*ms, true, history.Fallback), scenario.Share{}, 0, false},
		{"used up meanwhile", "local", verdict(0, 101*ms, true, history.Owner), scenario.Share{}, 0, false},
		{"used up later", "local", verdict(0, 102*ms, true, history.Owner), scenario.Share{}, 1, true},
		{"perhaps used up by a lost check", "local", history.Record{Cost: 1, Fault: history.TimedOut}, scenario.Share{}, 0, false},
		{"a check waits at a frozen node", "local", history.Record{Call: 50 * ms, Return: 900 * ms, Cost: 1, Node: 1}, scenario.Share{}, 1, true},
		{"within the bound", "local", verdict(1, 0, true, history.Fallback), scenario.Share{Percent: 50}, 1, false},
		{"the rule fails closed", "deny", verdict(1, 0, true, history.Owner), scenario.Share{}, 0, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			rule := class("fixed_window", 10)
			rule.OnFailure = tt.onFailure
			c := newCase(rule)
			c.Bounds.WrongDenials = tt.bound
			c.admit(0, 8)
			c.History.Mark(history.Event{At: 25 * ms, Kind: history.Paused, Node: 1})
			c.History.Add(tt.other, verdict(0, 100*ms, false, history.Fallback))
			expect(t, find(t, Judge(c), "wrong denials by the fallback"), tt.wrong, tt.broken)
		})
	}
}
