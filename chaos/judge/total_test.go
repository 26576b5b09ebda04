package judge

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

func TestTotalCountsAllSources(t *testing.T) {
	for _, tt := range []struct {
		name, onFailure    string
		owners, byFallback int
		slack              int
		extra              float64
		broken             bool
	}{
		{"within the limit together", "local", 60, 40, 0, 0, false},
		{"above it only together", "local", 60, 41, 0, 1, false},
		{"all shares", "local", 100, 100, 0, 100, false},
		{"more than all shares", "local", 100, 101, 0, 101, true},
		{"all shares and a crash", "local", 101, 100, 1, 101, false},
		{"deny adds nothing", "deny", 100, 1, 0, 1, true},
		{"allow has no bound", "allow", 100, 500, 0, 500, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			rule := class("sliding_window_log", 100)
			rule.OnFailure = tt.onFailure
			c := newCase(rule)
			c.Bounds = scenario.Bounds{Slack: tt.slack}
			c.admit(0, tt.owners)
			for range tt.byFallback {
				c.History.Add(verdict(0, 0, true, history.Fallback))
			}
			expect(t, find(t, Judge(c), "extra admissions from all sources"), tt.extra, tt.broken)
		})
	}
}

func TestBoundsOfLocal(t *testing.T) {
	for local, most := range map[scenario.Local]uint32{scenario.OnlyShares: 100, scenario.OneFault: 200, scenario.SeveralFaults: 260} {
		for _, allowed := range []uint32{most, most + 1} {
			rule := class("sliding_window_log", 100)
			rule.OnFailure = "local"
			c := newCase(rule)
			c.Bounds.Local = local
			c.History.Sample(history.Sample{Members: 5})
			c.History.Add(history.Record{Cost: allowed, Allowed: true, Source: history.Fallback})
			expect(t, find(t, Judge(c), "on_failure: local"), float64(allowed), allowed > most)
		}
	}
}

func TestStaysUsedUp(t *testing.T) {
	for _, tt := range []struct {
		name      string
		refusedBy history.Source
		allowedAt int64
		want      float64
	}{
		{"allowed before the refusal", history.Owner, 5 * ms, 0},
		{"allowed during the refusal", history.Owner, 10 * ms, 0},
		{"allowed after the refusal", history.Owner, 20 * ms, 1},
		{"allowed in the next window", history.Owner, int64(2 * time.Hour), 0},
		{"only a share was used up", history.Fallback, 20 * ms, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			rule := class("sliding_window_log", 2)
			rule.Window = time.Hour
			c := newCase(rule)
			c.Bounds.StaysUsedUp = true
			c.admit(0, 2)
			c.History.Add(verdict(0, tt.allowedAt, true, history.Fallback), verdict(0, 10*ms, false, tt.refusedBy))
			expect(t, find(t, Judge(c), "used-up keys"), tt.want, tt.want > 0)
		})
	}
}

func TestWrongDenials(t *testing.T) {
	rule := class("token_bucket", 1000)
	rule.NeverFull = true
	c := newCase(rule)
	c.admit(0, 2)
	c.History.Add(history.Record{Cost: 1, Fault: history.Broken}) // an error is not a denial
	expect(t, find(t, Judge(c), "wrong denials"), 0, false)
	c.History.Add(verdict(0, 0, false, history.Fallback), verdict(1, 0, false, history.Owner))
	expect(t, find(t, Judge(c), "wrong denials"), 2, true)
}
