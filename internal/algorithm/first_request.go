package algorithm

import (
	"fmt"

	"github.com/ringlimit/ringlimit/limit"
)

func checkStarts(s limit.Spec) *limit.SpecError {
	switch {
	case s.Starts == limit.StartsClock:
		return nil
	case s.Starts > limit.StartsFirstRequest:
		return &limit.SpecError{Field: "starts", Problem: "is unknown; use clock or first_request"}
	case s.Algorithm != limit.FixedWindow:
		return &limit.SpecError{Field: "starts", Problem: fmt.Sprintf("applies only to fixed_window, not to %s; remove it", s.Algorithm)}
	case s.Calendar != limit.NoCalendar:
		return &limit.SpecError{Field: "starts", Problem: fmt.Sprintf("is first_request, but a %s starts with the calendar; use a window such as 24h", s.Calendar)}
	case s.Scope == limit.ScopeGlobal:
		return &limit.SpecError{Field: "starts", Problem: "is first_request, but regions can share only windows that start by the clock; remove it or scope: global"}
	}
	return nil
}

// A window that starts at the first request ends at State.B, and began at most one window before that.
//
// State.A lies before the beginning. It is the time since which all charges are in this window. A refund
// knows only an upper bound of its charge's age, so the first charge always seems older than the window.

// openedAt returns an empty window that begins at start and follows the window of s.
func openedAt(s State, start, length int64) State {
	return State{A: clamp(s.B, start-length/2, start), B: start + length}
}

// startOf returns when the window of s began.
func (f *fixedWindow) startOf(s *State) int64 { return max(s.A, s.B-f.longest) }

// receiveUnaligned keeps the time that is left, so the window ends later by the time that it travelled.
func (f *fixedWindow) receiveUnaligned(w Shipped, now int64) State {
	return State{A: now - clamp(w.A, 0, 2*f.window), B: now + clamp(w.B, 0, f.window), C: w.C}
}

// mergeUnaligned takes windows that are less than half a window apart for copies of one window, which have
// travelled for different times. Otherwise it returns the later window.
func (f *fixedWindow) mergeUnaligned(x, y State) State {
	if x.B < y.B {
		x, y = y, x
	}
	if y.C == 0 || x.B-y.B >= f.window/2 {
		return x
	}
	return State{A: max(x.A, y.A), B: x.B, C: max(x.C, y.C)}
}

// carryUnaligned keeps the beginning of a window that was counted by old. If a window of the new length
// would be over by now, the count moves to a window that begins now.
func (f *fixedWindow) carryUnaligned(old *fixedWindow, s State, now int64) State {
	start := old.startOf(&s)
	if now-start >= f.window {
		return State{A: now, B: now + f.window, C: s.C}
	}
	return State{A: s.A, B: start + f.window, C: s.C}
}
