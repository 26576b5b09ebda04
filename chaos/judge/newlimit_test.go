package judge

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// decisions makes a case with one check of key 0 per second, each at a new node. The letters o, c and f are denials
// by the owner, the deny cache and the fallback. In uppercase, the check is allowed. The limit is 2.
func decisions(timeline string, window time.Duration) *Case {
	sources := map[string]history.Source{"o": history.Owner, "c": history.DenyCache, "f": history.Fallback}
	log := class("sliding_window_log", 2)
	log.Window = window
	c := newCase(log)
	c.Bounds.NoNewLimit = true
	for second, letter := range strings.Split(timeline, "") {
		lower := strings.ToLower(letter)
		r := verdict(0, int64(second)*1000*ms, letter != lower, sources[lower])
		r.Node = uint16(second)
		c.History.Add(r)
	}
	return c
}

func TestNewLimits(t *testing.T) {
	for _, tt := range []struct {
		name, timeline string
		window         time.Duration
		keys, shares   float64
		note           string
	}{
		{"denied for good", "OOocfo", time.Hour, 0, 0, "of 1"},
		{"a lost counter", "OOoFOo", time.Hour, 1, 0, "of 1; first by an owner at node 4, at second 4.0"},
		{"a new pod's share", "OOcFo", time.Hour, 0, 1, "of 1"},
		{"shares that add up to the limit", "OOoFoF", time.Hour, 1, 0, "of 1; first by on_failure at node 5, at second 5.0"},
		{"the fallback cannot use a key up", "fOOo", time.Hour, 0, 0, "of 1"},
		{"the window has passed", "OOoO", 3 * time.Second, 0, 0, "of 1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			lines := Judge(decisions(tt.timeline, tt.window))
			expect(t, find(t, lines, "got a share"), tt.shares, false)
			line := find(t, lines, "new limit")
			expect(t, line, tt.keys, tt.keys > 0)
			if line.Note != tt.note {
				t.Errorf("the note is %q, want %q", line.Note, tt.note)
			}
		})
	}
}

func TestNewLimitsIgnoresOtherKeysAndOverlappingChecks(t *testing.T) {
	c := decisions("Oo", time.Hour)
	c.History.Add(verdict(0, 1000*ms+ms/2, true, history.Owner)) // the owner may have decided it before the denial
	c.History.Add(verdict(1, 5000*ms, true, history.Owner))
	expect(t, find(t, Judge(c), "new limit"), 0, false)
}

func TestNewLimitsNeedsAUsedUpKey(t *testing.T) {
	expect(t, find(t, Judge(decisions("Off", time.Hour)), "new limit"), 1, true)
}
