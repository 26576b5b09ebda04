package algorithm

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// PeriodEnd returns when the fixed window of s ends. The other algorithms have no periods, so for them the result is
// one window from now.
func (r *Rule) PeriodEnd(s State, now int64) int64 {
	f, isFixed := r.compiled().strategy.(*fixedWindow)
	if !isFixed {
		return now + int64(r.Window)
	}
	if f.unaligned && s.C == 0 { // the next request starts a window
		return now
	}
	f.advance(&s, now)
	return s.B
}

// HasShorterWindow reports whether s is in a window with its own length that is known to be below the given one. The
// state only bounds that length, at up to one and a half times its value.
func (r *Rule) HasShorterWindow(s State, length time.Duration) bool {
	return r.Starts == limit.StartsFirstRequest && s.B-s.A < int64(length)
}

// InSameWindow reports whether two states count in the same fixed window of a limit that is not global. In a copy, the
// window ends later by the time that the copy has traveled.
func InSameWindow(ra *Rule, a State, rb *Rule, b State) bool {
	isFixed := func(r *Rule) bool { return r.Algorithm == limit.FixedWindow && r.Scope != limit.ScopeGlobal }
	if !isFixed(ra) || !isFixed(rb) || ra.Window != rb.Window || ra.Calendar != rb.Calendar || ra.Starts != rb.Starts {
		return false
	}
	return max(a.B-b.B, b.B-a.B) < int64(ra.Cycle()/2)
}
