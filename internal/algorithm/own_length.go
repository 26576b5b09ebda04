package algorithm

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// A caller may give each window of a counter its own length, such as the time until midnight; see [Charge].Window.
// The state of a window that starts at the first request has its end, so the rule's window only has to be an upper
// bound of the length, and one rule serves many lengths.

// WithLength returns a copy of r whose Length is the given one, which must not exceed r.Window.
func (r *Rule) WithLength(length time.Duration) *Rule {
	with := *r
	with.Length = length
	return &with
}

// Open returns s with an empty window of the given length that begins at the time at, if the rule's windows start
// at the first request and the window of s is over by then. Otherwise, or if length is zero, it returns s.
func (r *Rule) Open(s State, at int64, length time.Duration) State {
	if length <= 0 || r.Starts != limit.StartsFirstRequest || at < s.B {
		return s
	}
	return openedAt(s, at, int64(min(length, r.Window)))
}

// IsOpen reports whether s is in a window that started at its first request, and that counts something now.
func (r *Rule) IsOpen(s State, now int64) bool {
	return r.Starts == limit.StartsFirstRequest && now < s.B && s.C > 0
}

// BothStartAtFirstRequest reports whether the states of both rules say when their windows end.
func BothStartAtFirstRequest(a, b *Rule) bool {
	return a.Starts == limit.StartsFirstRequest && b.Starts == limit.StartsFirstRequest
}

// applyKeepingEnd is ApplyCarried for a charge that has its own Window. The limit of r decides, but an open window
// keeps its end. The counter stays under from until then, unless more than the window has changed and r can
// represent the time that is left.
func (r *Rule) applyKeepingEnd(from *Rule, c *Charge, s *State, v *limit.Verdict, now int64) (carried bool) {
	wasOpen := from.IsOpen(*s, now)
	r.Apply(c, s, v, now)
	taken := c.Mode == Take && v.Allowed
	if !wasOpen {
		return taken
	}
	left := from.compiled().strategy.until(*s, now, 0)
	if v.ResetAfter > 0 {
		v.ResetAfter = left
	}
	if v.RetryAfter > 0 {
		v.RetryAfter = left
	}
	unchanged := from.Spec
	unchanged.Window = r.Window
	return taken && r.Spec != unchanged && left <= r.Window
}

// MergeWindows merges two states of a counter whose rules both start windows at the first request, without moving the
// end of either. The result has the later end and the larger count. It is a state of rb if underB, or else of ra.
func MergeWindows(ra *Rule, a State, rb *Rule, b State, now int64) (merged State, underB bool) {
	switch {
	case !rb.IsOpen(b, now):
		return a, false
	case !ra.IsOpen(a, now):
		return b, true
	}
	count := max(a.C, b.C)
	underB = b.B > a.B || b.B == a.B && rb.compiled().id > ra.compiled().id
	if underB {
		a = b
	}
	a.C = count
	return a, underB
}
