package judge

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// decisions makes a case with one check of key 0 per second, each at a new node. The letters o, c and f are denials
// by the owner, the deny cache and the fallback. In uppercase, the check is allowed.
func decisions(timeline string, window time.Duration) *Case {
	sources := map[string]history.Source{"o": history.Owner, "c": history.DenyCache, "f": history.Fallback}
	log := class("sliding_window_log", 1)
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
		keys           float64
		note           string
	}{
		{"denied for good", "Oocfo", time.Hour, 0, "of 1"},
		{"a lost counter", "OoOOo", time.Hour, 1, "of 1; 1 from an owner; first at node 2, at second 2.0"},
		{"a new pod's share", "OccFo", time.Hour, 1, "of 1; 0 from an owner; first at node 3, at second 3.0"},
		{"the fallback cannot use a key up", "fOo", time.Hour, 0, "of 1"},
		{"the window has passed", "OooO", 3 * time.Second, 0, "of 1"},
		{"nothing was used up", "Off", time.Hour, 1, "no key was used up, so the run proves nothing"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			line := find(t, Judge(decisions(tt.timeline, tt.window)), "new limit")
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
