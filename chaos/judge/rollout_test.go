package judge

import (
	"testing"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

func TestQuietTimeDoesNotDiluteTheBoundOfARollout(t *testing.T) {
	for fallbacks, broken := range map[int64]bool{10: false, 11: true} {
		c := newCase(class("sliding_window_log", 10_000))
		c.Bounds.UnansweredInRollout = &scenario.Share{Percent: 10}
		c.Rollouts = []Rollout{{From: 100 * ms, To: 500 * ms}, {From: 600 * ms, To: 900 * ms}}
		for at, kind := range map[int64]history.Kind{
			1:   history.Started,
			200: history.Started, 300: history.Exited,
			700: history.Started, 800: history.Exited,
			950: history.Exited,
		} {
			c.History.Mark(history.Event{At: at * ms, Kind: kind, Node: int(at)})
		}
		for at := range int64(1000) {
			source := history.Owner
			isInRollout := 300-fallbacks <= at && at < 300
			if isInRollout || at == 50 {
				source = history.Fallback
			}
			c.History.Add(verdict(0, at*ms, true, source))
		}
		lines := Judge(c)
		expect(t, find(t, lines, "rollout 1: checks without"), float64(fallbacks), broken)
		expect(t, find(t, lines, "rollout 2: checks without"), 0, false)
	}
}

func TestTheBoundOfARolloutNeedsARolloutWithChecks(t *testing.T) {
	for _, rollouts := range [][]Rollout{nil, {{From: 100 * ms, To: 500 * ms}}} {
		c := newCase(class("sliding_window_log", 100))
		c.Bounds.UnansweredInRollout = &scenario.Share{Percent: 10}
		c.Rollouts = rollouts
		c.admit(0, 10)
		if !find(t, Judge(c), "rollout").Broken() {
			t.Errorf("the bound holds with the rollouts %v", rollouts)
		}
	}
}
