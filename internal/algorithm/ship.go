package algorithm

import (
	"math"
	"slices"

	"github.com/ringlimit/ringlimit/limit"
)

// maxCount is the largest count that is accepted from another node. A count can exceed its
// rule's limit if that was lowered, but not what two windows of any rule admit.
const maxCount = 2 * limit.MaxLimit

// Shipped is the state of a counter in the form in which it is handed off or replicated to another
// node. Because node clocks may differ, it contains only ages and remaining times, and no timestamps.
// The meaning of the numbers depends on the rule's algorithm. The zero Shipped is a fresh counter.
//
// Time in transit is ignored, so the counter arrives as it was when it was sent. For at most that
// long, it errs on the side of denying requests.
type Shipped struct {
	A, B, C int64
	Log     []Stamp // oldest first; At is an age in nanoseconds
}

// shipper is the part of an algorithm that moves counters to other nodes.
type shipper interface {
	// ship returns s as it is at now; the zero Shipped if that equals a fresh state.
	ship(s State, now int64) Shipped
	// receive is the reverse. It returns a valid state for any w.
	receive(w Shipped, now int64) State
	// merge returns a state that is at least as strict as both.
	merge(a, b State, now int64) State
}

// Ship returns the state to send to another node. The result shares no memory with s. Call Ship as
// late as possible, because the time until the state arrives is added to every wait.
func (r *Rule) Ship(s State, now int64) Shipped { return r.compiled().strategy.ship(s, now) }

// Receive converts a shipped state to this node's clock. The rule r must be the one under which the
// state was counted; for a different rule see [Rule.Carry]. The result is valid for any w, even one
// that Ship did not produce, and never denies requests for longer than r itself could.
func (r *Rule) Receive(w Shipped, now int64) State { return r.compiled().strategy.receive(w, now) }

// Merge combines two states of one counter that come from different owners or replicas and were both
// counted under r. The stricter state wins. Merge is idempotent, and the order of merges does not
// matter, except for how a [limit.SlidingWindow] is shortened. Neither a nor b may be used afterwards.
//
// The merged counter's time never goes back before the later of the two states' times.
func (r *Rule) Merge(a, b State, now int64) State { return r.compiled().strategy.merge(a, b, now) }

// A bucket is shipped as its deficit: A in nanoseconds, and B for the fraction. C is its surplus.

func (b *bucket) ship(s State, now int64) Shipped {
	d, _ := b.deficit(&s, now)
	return Shipped{A: d.ns, B: d.frac, C: surplus(&s, now)}
}

func (b *bucket) receive(w Shipped, now int64) State {
	d := b.owed(span{max(w.A, 0), clamp(w.B, 0, int64(b.den)-1)})
	if d == (span{}) {
		return State{}
	}
	return State{A: now + d.ns, B: d.frac, C: stampOf(min(w.C, maxCount), now)}
}

// merge returns the state with the larger deficit.
func (b *bucket) merge(x, y State, now int64) State {
	last := stampOf(max(surplus(&x, now), surplus(&y, now)), max(x.C, y.C, 0))
	if x.A < y.A || x.A == y.A && x.B < y.B {
		x = y
	}
	x.C = last
	return x
}

// A fixed window is shipped as its age A, its remaining time B, and the count C.

func (f *fixedWindow) ship(s State, now int64) Shipped {
	if now >= s.B || s.C == 0 {
		return Shipped{}
	}
	return Shipped{A: max(0, now-s.A), B: s.B - now, C: s.C}
}

// receive aligns the window to the nearest one of this node, so that replicas that travelled
// for different times become the same window, and boundaries do not move with each transfer.
// The later of the two ends applies.
func (f *fixedWindow) receive(w Shipped, now int64) State {
	if w.C <= 0 {
		return State{}
	}
	if f.unaligned {
		return f.receiveUnaligned(w, now)
	}
	if w.B == 0 {
		return f.receiveEnded(w, now)
	}
	start, end := f.windowAt(now)
	began := now - clamp(w.A, 0, 2*(end-start))
	start, end = f.nearest(began)
	// The nearest window may begin up to half a window from now, and end as much later.
	left := clamp(w.B, 0, end-start+(end-start)/2)
	if f.calendar == limit.CalendarMonth && (isOtherDay(began, start) || isOtherDay(now+left, end)) {
		start = f.nearestMidnight(began) // see billing_day.go
		end = start + 1
	}
	return State{A: start, B: max(end, now+left), C: w.C}
}

// nearest returns the window whose start is nearest to at.
func (f *fixedWindow) nearest(at int64) (start, end int64) {
	start, end = f.windowAt(at)
	if at-start >= end-at {
		start, end = f.windowAt(end)
	}
	return start, end
}

// merge returns the later window. If both have the same window, it takes the larger count and
// the later end.
func (f *fixedWindow) merge(x, y State, now int64) State {
	x, y = f.used(x, now), f.used(y, now)
	switch {
	case f.unaligned:
		return f.mergeUnaligned(x, y)
	case f.calendar == limit.CalendarMonth && x.C > 0 && y.C > 0:
		return f.mergeMonths(x, y, now)
	case x.C == 0 || y.C > 0 && x.A < y.A:
		return y
	case y.C == 0 || y.A < x.A:
		return x
	}
	return State{A: x.A, B: max(x.B, y.B), C: max(x.C, y.C)}
}

// used returns s, or the zero State if s equals a fresh one.
func (f *fixedWindow) used(s State, now int64) State {
	if now >= s.B || s.C == 0 {
		return State{}
	}
	return s
}

// A sliding window counter is shipped as the age A of its window, the count B of the window
// before, and the count C. The age is negative if the window has not begun yet by the sender's
// clock.

func (k *slidingCounter) ship(s State, now int64) Shipped {
	c, _ := k.countsAt(&s, now)
	if c.previous == 0 && c.current == 0 {
		return Shipped{}
	}
	return Shipped{A: now - c.start, B: c.previous, C: c.current}
}

// receive does not align the window to this node's clock: the count of the window before would
// then weigh more or less than it did.
func (k *slidingCounter) receive(w Shipped, now int64) State {
	s := State{B: clamp(w.B, 0, maxCount), C: clamp(w.C, 0, maxCount)}
	if s.B == 0 && s.C == 0 {
		return State{}
	}
	s.A = now - clamp(w.A, -k.window/2, k.window)
	return s
}

// merge takes the larger count of each window. Windows that start less than half a window apart
// count as the same one; with the later start, the counts weigh longer.
//
// A copy has its lent units in the window in which it was made, so two copies may have the same
// loan in different windows. A region's loans are large, so a global rule takes the larger total
// of both windows, as a sliding log does. The result is still as strict as either copy.
func (k *slidingCounter) merge(x, y State, now int64) State {
	a, _ := k.countsAt(&x, now)
	b, _ := k.countsAt(&y, now)
	if a.start < b.start {
		a, b = b, a
	}
	switch {
	case b.previous == 0 && b.current == 0:
	case a.previous == 0 && a.current == 0:
		a = b
	default:
		if half := k.window - k.window/2; a.start-b.start >= half { // b's current window is a's previous one
			b = counts{start: b.start + k.window, previous: b.current}
		}
		total := max(a.previous+a.current, b.previous+b.current)
		a = counts{max(a.start, b.start), max(a.previous, b.previous), max(a.current, b.current)}
		if k.global {
			a.previous = total - a.current
		}
	}
	return State{A: a.start, B: a.previous, C: a.current}
}

// A sliding log is shipped as the ages of its stamps.

func (l *slidingLog) ship(s State, now int64) Shipped {
	c, now := l.liveAt(&s, now)
	if c.stamps == 0 {
		return Shipped{}
	}
	log := make([]Stamp, c.stamps)
	for i := range log {
		e := s.Log[c.oldest]
		log[i] = Stamp{now - e.At, e.Cost}
		c.oldest = nextIndex(s.Log, c.oldest)
	}
	return Shipped{Log: log}
}

func (l *slidingLog) receive(w Shipped, now int64) State {
	log := make([]Stamp, 0, min(len(w.Log), limit.MaxLogLimit))
	age, room := l.window, int64(limit.MaxLogLimit)
	if l.short {
		room = maxCount
	}
	for _, e := range w.Log {
		age = min(age, max(0, e.At)) // keep the stamps in order, whatever w says
		if cost := clamp(e.Cost, 0, room); cost > 0 {
			log = push(log, Stamp{now - age, cost})
			room -= cost
		}
	}
	if l.short {
		log = shorten(log, MaxExact, sumOfCosts)
	}
	return stateOf(log)
}

// merge returns a log that admits, at any later time, only what both logs would. After each
// moment, it has as much left to expire as the log that has more. A short log may have a little more, because it does not
// grow by a merge.
func (l *slidingLog) merge(x, y State, now int64) State {
	a, _ := l.liveAt(&x, now)
	b, _ := l.liveAt(&y, now)
	log := make([]Stamp, 0, a.stamps+b.stamps) // newest first
	longer := int(max(a.stamps, b.stamps))
	var usedA, usedB, used int64
	for a.stamps > 0 || b.stamps > 0 {
		at := max(a.last(x.Log), b.last(y.Log))
		usedA += a.cut(x.Log, at)
		usedB += b.cut(y.Log, at)
		if more := max(usedA, usedB) - used; more > 0 {
			log = append(log, Stamp{at, more})
			used += more
		}
	}
	slices.Reverse(log)
	if l.short {
		log = shorten(log, longer, addedDelay)
	}
	return stateOf(log)
}

// last returns the time of the newest stamp.
func (c *liveStamps) last(log []Stamp) int64 {
	if c.stamps == 0 {
		return math.MinInt64
	}
	return log[c.newest(log)].At
}

// cut removes the newest stamp if it is from that moment, and returns its cost.
func (c *liveStamps) cut(log []Stamp, at int64) int64 {
	if c.last(log) != at {
		return 0
	}
	e := log[c.newest(log)]
	c.stamps--
	return e.Cost
}

// push appends a stamp, or adds its cost to the newest one if that is from the same moment.
func push(log []Stamp, stamp Stamp) []Stamp {
	if n := len(log); n > 0 && log[n-1].At == stamp.At {
		log[n-1].Cost += stamp.Cost
		return log
	}
	return append(log, stamp)
}

// stateOf returns a state with these stamps, which are sorted, the oldest first.
func stateOf(log []Stamp) State {
	if len(log) == 0 {
		return State{}
	}
	s := State{C: int64(len(log)), Log: log}
	for _, e := range log {
		s.A += e.Cost
	}
	return s
}

func clamp(v, low, high int64) int64 { return max(low, min(v, high)) }
