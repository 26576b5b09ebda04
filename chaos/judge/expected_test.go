package judge

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

func TestEveryWindow(t *testing.T) {
	log := class("sliding_window_log", 10)
	log.Window = time.Second
	// An answer that comes a window after the first call may have been charged when that had expired.
	for at, extra := range map[int64]float64{998 * ms: 1, 999 * ms: 0} {
		c := newCase(log)
		c.Bounds.EveryWindow = true
		c.admit(0, 10)
		c.History.Add(verdict(0, at, true, history.Owner), verdict(0, 5000*ms, true, history.Owner))
		lines := Judge(c)
		expect(t, find(t, lines, "extra admissions by owners"), 0, false)
		expect(t, find(t, lines, "any one window"), extra, extra > 0)
	}
}

func TestExpectedAdmissions(t *testing.T) {
	c := newCase(class("sliding_window_log", 100))
	c.Regions = map[int]string{0: "eu"}
	c.admit(0, 50)
	c.admit(1, 50)
	c.Expected = []Expected{{From: 10 * ms, Expect: &scenario.Expect{
		For:   20*time.Millisecond + 1,
		Least: map[string]scenario.Share{"all": {Percent: 20}, "us": {Count: 3}},
		Most:  map[string]scenario.Share{"eu": {Percent: 19}},
	}}}
	lines := Judge(c)
	expect(t, find(t, lines, "all admitted less"), 0, false)
	expect(t, find(t, lines, "us admitted less"), 3, true)
	expect(t, find(t, lines, "eu admitted"), 20, true)
}

func TestExpectedLeases(t *testing.T) {
	for _, tt := range []struct {
		foreign, byLease int64
		measured         float64
		broken           bool
	}{{100, 90, 10, false}, {100, 89, 11, true}, {0, 0, 1, true}} {
		c := newCase(class("sliding_window_log", 100))
		c.Expected = []Expected{{Expect: &scenario.Expect{Leased: 90}, Foreign: tt.foreign, ByLease: tt.byLease}}
		expect(t, find(t, Judge(c), "without a lease"), tt.measured, tt.broken)
	}
}

func TestExactSoFarKnowsNoSlack(t *testing.T) {
	for at, extra := range map[int64]float64{50 * ms: 0, 200 * ms: 1} {
		c := newCase(class("sliding_window_log", 100))
		c.Bounds.Slack = 1
		c.admit(0, 101)
		c.Expected = []Expected{{From: at, Expect: &scenario.Expect{Exact: true}}}
		expect(t, find(t, Judge(c), "so far"), extra, extra > 0)
	}
}

func TestLatencyBound(t *testing.T) {
	c := newCase(class("sliding_window_log", 100))
	c.admit(0, 10)
	if c.Bounds.Latency = time.Millisecond / 2; !find(t, Judge(c), "p99.9").Broken() {
		t.Error("checks of a millisecond pass")
	}
}

func TestExpectedAnswers(t *testing.T) {
	for fallbacks, broken := range map[int64]bool{1: false, 2: true} {
		c := newCase(class("sliding_window_log", 1000))
		c.History.Add(verdict(0, 0, true, history.Fallback)) // before the stretch
		for i := range int64(100) {
			source := history.Owner
			if i < fallbacks {
				source = history.Fallback
			}
			c.History.Add(verdict(0, (10+i)*ms, true, source))
		}
		c.Expected = []Expected{{Line: 7, From: 10 * ms, Expect: &scenario.Expect{For: time.Second, Unanswered: &scenario.Share{Percent: 1}}}}
		expect(t, find(t, Judge(c), "line 7: checks without"), float64(fallbacks), broken)
	}
}
