package owner

import (
	"bytes"
	"math"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner/callkind"
)

// Two services may use one name for limits with different windows, and so share a counter. A counter follows the rule of
// its latest charge, and a short window forgets what a long window has counted. So when a counter of a caller's limit
// changes its window, the owner keeps the state of the window that it leaves. A call with that window must then pass
// both the counter and the kept state. After a release that changes a window, no such call comes, and the state expires.
//
// Kept states are neither replicated nor saved.

// callerPrefix begins the name of every counter of a caller's limit; see package rules.
const callerPrefix = "\x07\x00caller"

// Estimates of the memory of an otherWindow, and of a stamp in its log.
const (
	otherWindowBytes      = 160
	otherWindowStampBytes = 16
)

// An otherWindow is what a counter has counted for the calls with one window.
type otherWindow struct {
	rule  *algorithm.Rule
	state algorithm.State
}

func (w *otherWindow) bytes() int64 {
	return otherWindowBytes + otherWindowStampBytes*int64(cap(w.state.Log))
}

func sameWindow(a, b *algorithm.Rule) bool { return a.Window == b.Window && a.Calendar == b.Calendar }

// otherWindow returns the kept state that a call with the rule must pass, or nil.
func (p *partition) otherWindow(id ID, rule *algorithm.Rule) *otherWindow {
	for _, w := range p.otherWindows[id] {
		if sameWindow(w.rule, rule) {
			return w
		}
	}
	return nil
}

// hasCallersWindow reports whether the call is for a caller's limit whose window is the same in each request.
func (c *Call) hasCallersWindow() bool {
	return c.Window == 0 && bytes.HasPrefix(c.Counter, []byte(callerPrefix))
}

// keepWindowBefore keeps the state of a counter that the call may bring under another window.
func (t *Table) keepWindowBefore(p *partition, now int64, s *slot, c *Call) {
	old := t.rules.at(s.rule.number())
	if c.Mode != algorithm.Take || sameWindow(old, c.Rule) || !c.hasCallersWindow() || p.otherWindow(s.id, old) != nil {
		return
	}
	if t.memory.committed() > t.memory.max/2 { // a release changes all counters, and must leave room for new ones
		return
	}
	w := &otherWindow{rule: old, state: cloneState(p.state(s, old))}
	if old.FreshAt(w.state) <= now || !p.memory.reserve(w.bytes(), withinBound) {
		return
	}
	if p.otherWindows == nil {
		p.otherWindows = map[ID][]*otherWindow{}
	}
	p.otherWindows[s.id] = append(p.otherWindows[s.id], w)
}

// decideBesideOtherWindows answers a call for a counter that has kept states.
func (t *Table) decideBesideOtherWindows(p *partition, now int64, kind callkind.Kind, c *Call, v *limit.Verdict) error {
	if kind == callkind.Reset {
		p.dropOtherWindows(c.ID, func(*otherWindow) bool { return true })
	}
	w := p.otherWindow(c.ID, c.Rule)
	if w == nil || c.Window != 0 {
		return t.decideByKind(p, now, kind, c, v)
	}
	asksForQuota := kind.NeedsQuota() || kind == callkind.Peek && c.Hold.Kind != algorithm.Resumed
	if asksForQuota {
		if own := w.apply(c.Rule, &algorithm.Charge{Mode: algorithm.Peek, Cost: c.Least()}, now); !own.Allowed {
			*v = own
			return nil
		}
	}
	before := w.bytes()
	err := t.decideByKind(p, now, kind, c, v)
	if err == nil && v.Allowed {
		w.follow(kind, c, v, now)
	}
	p.memory.add(w.bytes() - before)
	return err
}

// follow applies a call that the counter has allowed, and makes v the stricter of the two verdicts.
func (w *otherWindow) follow(kind callkind.Kind, c *Call, v *limit.Verdict, now int64) {
	charge := algorithm.Charge{Mode: c.Mode, Cost: c.Least(), Age: c.Age}
	switch {
	case kind.IsReport(): // it may be a repetition; see followReport
		return
	case kind == callkind.Settle:
		if c.Cost > 0 {
			w.state = w.rule.Spend(w.state, now, algorithm.Held{}, c.Cost)
		}
		return
	case c.Hold.Kind != algorithm.NoHold: // its Settle charges it
		charge.Mode = algorithm.Peek
	}
	own := w.apply(c.Rule, &charge, now)
	v.Remaining = min(v.Remaining, own.Remaining)
	v.ResetAfter = max(v.ResetAfter, own.ResetAfter)
	v.Delay = max(v.Delay, own.Delay)
}

// followReport applies a report to the kept state of its window, if there is one. The counter has just applied the report.
func (p *partition) followReport(now int64, c *Call) {
	w := p.otherWindow(c.ID, c.Rule)
	switch {
	case w == nil || c.Window != 0:
	case c.Mode == algorithm.Refund:
		w.apply(c.Rule, &algorithm.Charge{Mode: algorithm.Refund, Cost: c.Cost, Age: c.Age}, now)
	default:
		w.state = w.rule.SpendAt(w.state, now, now-int64(min(c.Age, 2*limit.MaxWindow)), c.Cost)
	}
}

func (w *otherWindow) apply(rule *algorithm.Rule, c *algorithm.Charge, now int64) (v limit.Verdict) {
	if rule.ApplyCarried(w.rule, c, &w.state, &v, now) {
		w.rule = rule
	}
	return v
}

// dropOtherWindows drops those kept states of a counter for which drop returns true.
func (p *partition) dropOtherWindows(id ID, drop func(*otherWindow) bool) {
	left := slices.DeleteFunc(p.otherWindows[id], func(w *otherWindow) bool {
		if !drop(w) {
			return false
		}
		p.memory.add(-w.bytes())
		return true
	})
	if len(left) > 0 {
		p.otherWindows[id] = left
		return
	}
	delete(p.otherWindows, id)
	if len(p.otherWindows) == 0 {
		p.otherWindows = nil
	}
}

// expireOtherWindows drops the kept states that count nothing any more.
func (p *partition) expireOtherWindows(now int64) {
	for id := range p.otherWindows {
		p.dropOtherWindows(id, func(w *otherWindow) bool { return w.rule.FreshAt(w.state) <= now })
	}
}

func (p *partition) dropAllOtherWindows() { p.expireOtherWindows(math.MaxInt64) }
