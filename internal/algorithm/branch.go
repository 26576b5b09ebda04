package algorithm

import (
	"cmp"
	"slices"
)

// A branch is a State that counts only some of the requests of a counter, whose own State is called the whole here.
// No request is in two branches, so their sum is a lower bound of the counter's usage. Every function in this file may
// make a branch too low, but never too high. owner/DESIGN.md explains the design.

// maxBranchStamps bounds the log of a branch.
const maxBranchStamps = 256

// Units is an amount of usage. Only a sliding counter has units in a previous window.
type Units struct{ Previous, Current int64 }

// Beyond returns what u has more than other, in each window.
func (u Units) Beyond(other Units) Units {
	return Units{max(0, u.Previous-other.Previous), max(0, u.Current-other.Current)}
}

// Total returns the units of both windows.
func (u Units) Total() int64 { return u.Previous + u.Current }

// UnitsOf is like [Rule.Counted], but keeps the windows of a sliding counter apart.
func (r *Rule) UnitsOf(s State, now int64) Units {
	if k, ok := r.compiled().strategy.(*slidingCounter); ok {
		c, _ := k.countsAt(&s, now)
		return Units{c.previous, c.current}
	}
	return Units{Current: r.Counted(s, now)}
}

// Slides reports whether the rule has a sliding window.
func (r *Rule) Slides() bool {
	switch r.compiled().strategy.(type) {
	case *slidingCounter, *slidingLog:
		return true
	}
	return false
}

// BranchOf returns a branch with all requests of the whole. It shares no memory with the whole.
func (r *Rule) BranchOf(whole State, now int64) State {
	if l, ok := r.compiled().strategy.(*slidingLog); ok {
		return l.bounded(stateOf(l.liveCopy(whole, now)), now)
	}
	return whole
}

// Enter returns the branch with more units, which the whole has just been charged as of the time at.
func (r *Rule) Enter(branch, whole State, now, at int64, units Units) State {
	switch j := r.compiled().strategy.(type) {
	case *fixedWindow:
		whole.C = min(j.countIn(whole, branch)+units.Current, whole.C)
		return whole
	case *slidingCounter:
		w, _ := j.countsAt(&whole, now)
		c := j.countsIn(w, branch)
		return State{A: w.start, B: min(c.previous+units.Previous, w.previous), C: min(c.current+units.Current, w.current)}
	case *slidingLog:
		return j.bounded(r.SpendAt(branch, now, at, units.Current), now)
	}
	return r.SpendAt(branch, now, at, units.Current)
}

// Shortfall returns how many of the units that the whole has just got back cannot have been in the branch.
func (r *Rule) Shortfall(branch, whole State, now int64, returned Units) int64 {
	var has Units
	switch j := r.compiled().strategy.(type) {
	case *slidingCounter:
		w, _ := j.countsAt(&whole, now)
		c := j.countsIn(w, branch)
		has = Units{c.previous, c.current}
	case *slidingLog: // a refund takes the newest units
		live, _ := j.liveAt(&whole, now)
		has.Current = unitsSince(j.liveCopy(branch, now), live.last(whole.Log))
	default:
		has = r.UnitsOf(branch, now)
	}
	return returned.Beyond(has).Total()
}

// Deduct returns the branch without so many units, wherever a refund may have taken them from.
func (r *Rule) Deduct(branch State, now, units int64) State {
	if units <= 0 {
		return branch
	}
	if _, ok := r.compiled().strategy.(*slidingCounter); ok {
		return State{A: branch.A, B: max(0, branch.B-units), C: max(0, branch.C-units)}
	}
	return r.Lower(branch, State{}, now, units)
}

// MergeBranch is [Rule.Merge] for two copies of a branch.
func (r *Rule) MergeBranch(a, b State, now int64) State {
	merged := r.Merge(a, b, now)
	if l, ok := r.compiled().strategy.(*slidingLog); ok {
		return l.bounded(merged, now)
	}
	return merged
}

// CarryBranch is [Rule.Carry] for a branch. It returns an empty branch if Carry rounds the usage up or cuts it to the
// capacity, because the branches could then add up to more than the whole.
func (r *Rule) CarryBranch(from *Rule, branch State, now int64) State {
	isExact := r.Algorithm == from.Algorithm
	switch r.compiled().strategy.(type) {
	case *bucket:
		isExact = isExact && r.Capacity() >= from.Capacity()
	case *slidingCounter:
		isExact = isExact && r.Window == from.Window
	}
	if !isExact {
		return State{}
	}
	return r.Carry(from, branch, now)
}

// HasAll reports whether the branch counts as much as the whole, now and at any later time.
func (r *Rule) HasAll(branch, whole State, now int64) bool {
	switch j := r.compiled().strategy.(type) {
	case *fixedWindow:
		return j.countIn(whole, branch) >= r.Counted(whole, now)
	case *slidingCounter:
		w, _ := j.countsAt(&whole, now)
		c := j.countsIn(w, branch)
		return c.previous >= w.previous && c.current >= w.current
	case *slidingLog:
		return j.hasAll(branch, whole, now)
	}
	return r.FreshAt(branch) >= r.FreshAt(whole)
}

// AddUp returns the whole, raised to the sum of its branches if that is more. Do not use the whole afterwards.
func (r *Rule) AddUp(whole State, branches []State, now int64) State {
	switch j := r.compiled().strategy.(type) {
	case *fixedWindow:
		return j.addUp(whole, branches)
	case *slidingCounter:
		return j.addUp(whole, branches, now)
	case *slidingLog:
		return j.addUp(whole, branches, now)
	case *bucket:
		return j.addUp(whole, branches, now)
	}
	return whole
}

// countIn returns the count of a branch, unless the branch is in another window than the whole.
func (f *fixedWindow) countIn(whole, branch State) int64 {
	apart := max(whole.B-branch.B, branch.B-whole.B)
	if apart >= (whole.B-f.startOf(&whole))/2 {
		return 0
	}
	return branch.C
}

func (f *fixedWindow) addUp(whole State, branches []State) State {
	var sum int64
	for _, branch := range branches {
		sum = min(sum+min(f.countIn(whole, branch), maxCount), maxCount)
	}
	if whole.C > 0 {
		whole.C = max(whole.C, sum)
	}
	return whole
}

// countsIn returns the counts of a branch in the windows of the whole, which may start at slightly different times.
func (k *slidingCounter) countsIn(whole counts, branch State) counts {
	middle := whole.start + k.window/2
	if branch.A > middle {
		return counts{}
	}
	c, _ := k.countsAt(&branch, middle)
	return c
}

func (k *slidingCounter) addUp(whole State, branches []State, now int64) State {
	w, _ := k.countsAt(&whole, now)
	var sum counts
	for _, branch := range branches {
		c := k.countsIn(w, branch)
		sum.previous += c.previous
		sum.current += c.current
	}
	if sum.previous <= w.previous && sum.current <= w.current {
		return whole
	}
	return State{A: w.start, B: clamp(sum.previous, w.previous, maxCount), C: clamp(sum.current, w.current, maxCount)}
}

// addUp adds the deficits. Each branch has refilled at the full rate, so their sum can only be too low.
func (b *bucket) addUp(whole State, branches []State, now int64) State {
	var sum span
	for _, branch := range branches {
		deficit, _ := b.deficit(&branch, now)
		sum = b.owed(b.plus(sum, deficit))
	}
	if sum == (span{}) {
		return whole
	}
	return b.merge(whole, State{A: now + sum.ns, B: sum.frac}, now)
}

func (l *slidingLog) addUp(whole State, branches []State, now int64) State {
	var stamps []Stamp
	for _, branch := range branches {
		stamps = append(stamps, l.liveCopy(branch, now)...)
	}
	slices.SortFunc(stamps, func(a, b Stamp) int { return cmp.Compare(a.At, b.At) })
	var sum []Stamp
	for _, stamp := range stamps {
		sum = push(sum, stamp)
	}
	live, _ := l.liveAt(&whole, now)
	if stateOf(sum).A <= live.used {
		return whole
	}
	if l.short {
		sum = shorten(sum, MaxExact, sumOfCosts)
	}
	return l.merge(whole, stateOf(sum), now)
}

func (l *slidingLog) hasAll(branch, whole State, now int64) bool {
	b, _ := l.liveAt(&branch, now)
	w, _ := l.liveAt(&whole, now)
	if b.used < w.used {
		return false
	}
	var ahead int64 // what the branch has more than the whole, among the newest stamps
	for w.stamps > 0 {
		at := max(b.last(branch.Log), w.last(whole.Log))
		ahead += b.cut(branch.Log, at) - w.cut(whole.Log, at)
		if ahead < 0 {
			return false
		}
	}
	return true
}

// bounded shortens a long branch. Stamps that are close together move to the earliest of them, so that no unit counts
// for too long.
func (l *slidingLog) bounded(branch State, now int64) State {
	if branch.C <= maxBranchStamps {
		return branch
	}
	step := l.window/(maxBranchStamps/2) + 1
	var log []Stamp
	for _, stamp := range l.liveCopy(branch, now) {
		if len(log) > 0 && stamp.At-log[len(log)-1].At < step {
			stamp.At = log[len(log)-1].At
		}
		log = push(log, stamp)
	}
	return stateOf(log)
}

// liveCopy returns the stamps that count at now, the oldest first.
func (l *slidingLog) liveCopy(s State, now int64) []Stamp {
	live, _ := l.liveAt(&s, now)
	return live.copyTo(make([]Stamp, live.stamps), s.Log)
}

func unitsSince(log []Stamp, since int64) (units int64) {
	for _, stamp := range log {
		if stamp.At >= since {
			units += stamp.Cost
		}
	}
	return units
}
