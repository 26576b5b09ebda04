package judge

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

func keptCase() *Case {
	hourly := class("sliding_window_log", 100)
	hourly.Window = time.Hour
	c := newCase(hourly)
	c.Bounds = scenario.Bounds{KeepsUsage: true}
	return c
}

// The answers alone would explain the rise from 69 to 98 by refunds of the denied requests.
func TestALossCannotPassForRefunds(t *testing.T) {
	c := keptCase()
	for i := range int64(30) {
		c.History.Add(verdict(0, i*ms, true, history.Fallback))
		c.History.Add(verdict(0, (40+i)*ms, false, history.Fallback))
	}
	c.History.Add(leaving(69, 100*ms, history.Owner), leaving(98, 200*ms, history.Owner))
	c.Usage = map[string]int64{c.Keys.Name(0): 2}
	line := find(t, Judge(c), "the final usage lacks")
	if line.Measured != 30 || !line.Broken() {
		t.Errorf("got %+v, want a broken bound with 30 lost requests", line)
	}
}

// An owner has allowed one request, and the second request is that of the test.
func TestWhichFinalUsageIsKept(t *testing.T) {
	const at = 10_000 * ms
	allowed := verdict(0, at, true, history.Fallback)
	denied := verdict(0, at, false, history.Fallback)
	timedOut := verdict(0, at, false, history.None)
	timedOut.Fault = history.TimedOut
	event := func(kind history.Kind, after int64) history.Event {
		return history.Event{Kind: kind, At: at + after*ms}
	}
	type events = []history.Event
	for name, test := range map[string]struct {
		request     history.Record
		events      events
		slack       int
		least, most int64
	}{
		"allowed":                   {allowed, nil, 0, 2, 2},
		"denied":                    {denied, nil, 0, 1, 1},
		"without an answer":         {timedOut, nil, 0, 1, 2},
		"allowed at a kill":         {allowed, events{event(history.Killed, 100)}, 0, 1, 3},
		"denied at a kill":          {denied, events{event(history.Killed, 100)}, 0, 1, 2},
		"by an owner at a kill":     {verdict(0, at, true, history.Owner), events{event(history.Killed, 100)}, 0, 2, 2},
		"within the slack":          {verdict(0, at, true, history.Owner), events{event(history.Killed, 100)}, 1, 1, 2},
		"long before a kill":        {allowed, events{event(history.Killed, 1000)}, 0, 2, 2},
		"after a kill":              {allowed, events{event(history.Killed, -100)}, 0, 2, 2},
		"in the first second apart": {allowed, events{event(history.Cut, -900)}, 0, 1, 3},
		"later in a cut":            {allowed, events{event(history.Cut, -1500)}, 0, 2, 2},
		"at a short pause":          {allowed, events{event(history.Paused, 0), event(history.Resumed, 1500)}, 0, 2, 2},
		"at a long pause":           {allowed, events{event(history.Paused, 0), event(history.Resumed, 3000)}, 0, 1, 3},
		"at a graceful stop":        {denied, events{event(history.Terminate, 0)}, 0, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := keptCase()
			c.Bounds.Slack = test.slack
			c.History.Add(verdict(0, 0, true, history.Owner), test.request)
			for _, e := range test.events {
				c.History.Mark(e)
			}
			for usage := range int64(5) {
				c.Usage = map[string]int64{c.Keys.Name(0): usage}
				want := test.least <= usage && usage <= test.most
				if got := c.UsageKept(); got != want {
					t.Errorf("a usage of %d is kept: %v, want %v", usage, got, want)
				}
			}
		})
	}
}

func TestTheFinalUsageIsThatSinceAReset(t *testing.T) {
	c := keptCase()
	c.History.Add(verdict(0, 0, true, history.Owner), verdict(0, ms, true, history.Owner))
	c.Keys.Forget()
	c.History.Add(verdict(c.Keys.Key(0), 2*ms, true, history.Owner))
	for usage := range int64(4) {
		c.Usage = map[string]int64{c.Keys.Name(0): usage}
		if got := c.UsageKept(); got != (usage == 1) {
			t.Errorf("a usage of %d is kept: %v", usage, got)
		}
	}
}
