package algorithm

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Held units are never written into a counter's state, because some failures undo the refund that would have to
// follow. They count beside the state, for at least as much as a charge made at the start of the request would still
// count. Each admitted call would therefore have been admitted had all costs been known before.

// Held is a hold on one counter. Its times are on the owner's clock.
type Held struct {
	Units int64
	At    int64 // when the hold began
	Until int64 // [Rule.Fade] changes nothing before this time

	faded int64  // how many of the units no longer count
	part  uint64 // in a bucket, how much of the next unit has faded, in 1/num of a unit
}

// Counts returns how many of the held units still count as used.
func (h Held) Counts() int64 { return h.Units - h.faded }

// spender is the part of an algorithm that charges for holds. It charges beyond the limit if need be.
type spender interface {
	// lapsesAt returns Held.Until for a hold that began at that time.
	lapsesAt(s State, at int64) int64
	// fade is Rule.Fade for a hold whose Until has passed.
	fade(s State, now int64, h Held) (State, Held)
	// add charges now.
	add(s State, now, cost int64) State
	// addHeld charges units that h has held.
	addHeld(s State, now, cost int64, h Held) State
}

// Reserved returns a hold of the given units that began at the time at.
func (r *Rule) Reserved(s State, at, units int64) Held {
	return Held{Units: units, At: at, Until: r.compiled().strategy.lapsesAt(s, at)}
}

// Adopted is like [Rule.Reserved] for a hold that this node first learns of at the time now.
func (r *Rule) Adopted(s State, now, at, units int64) Held {
	h := r.Reserved(s, at, units)
	if _, ok := r.compiled().strategy.(*bucket); ok {
		h.Until = max(h.Until, now) // the state does not show how long the bucket has been full
	}
	return h
}

// MovesWindow reports whether [Rule.Carry] moves the usage under the rule from into a new window, which is the
// window that contains the time of the change.
func (r *Rule) MovesWindow(from *Rule) bool {
	if r.Algorithm != limit.FixedWindow && r.Algorithm != limit.SlidingWindowCounter {
		return false
	}
	return r.Window != from.Window || r.Calendar != from.Calendar || r.Timezone != from.Timezone || r.Starts != from.Starts
}

// CarryHeld returns h for a counter whose usage moved into a new window at the given time; see [Rule.MovesWindow].
// A hold that was running then moves with the usage, even if it began before the new window.
func (r *Rule) CarryHeld(h Held, moved int64) Held {
	if h.At <= moved {
		h.Until = max(h.Until, r.compiled().strategy.lapsesAt(State{}, moved))
	}
	return h
}

// FadesTogether reports whether the result of [Rule.Fade] depends on the counter's other holds.
func (r *Rule) FadesTogether() bool {
	_, isBucket := r.compiled().strategy.(*bucket)
	return isBucket
}

// Fade returns h without the units that the algorithm has forgotten by now. If the holds of a counter
// fade together, pass the counter's state with the first hold, and the returned state with the next.
// The returned state has no other use, and must not be stored.
func (r *Rule) Fade(s State, now int64, h Held) (State, Held) {
	if now < h.Until {
		return s, h
	}
	return r.compiled().strategy.fade(s, now, h)
}

// Spend charges the true cost of a hold. The part that was held is charged as far as the algorithm still
// counts it, and the rest is charged as of now. With the zero Held, the whole cost is charged as of now.
func (r *Rule) Spend(s State, now int64, h Held, cost int64) State {
	if r.compiled().capacity == 0 {
		return s
	}
	if within := min(cost, h.Units); within > 0 {
		s = r.compiled().strategy.addHeld(s, now, within, h)
	}
	if cost > h.Units {
		s = r.compiled().strategy.add(s, now, cost-h.Units)
	}
	return s
}

// BesideHeld adjusts v, the verdict of a Peek of cost, for a counter on which running requests hold
// inUse units. If the request is denied only because of those units, the wait is unknown. In a queue,
// the held units get their turns first.
func (r *Rule) BesideHeld(v *limit.Verdict, cost, inUse int64) {
	v.Remaining, v.InUse = max(0, v.Remaining-inUse), inUse
	if v.Allowed && cost > v.Remaining {
		v.Allowed, v.Reason, v.Delay = false, limit.InUse, 0
	}
	if b, ok := r.compiled().strategy.(*bucket); ok && b.queue && v.Allowed && inUse > 0 {
		v.Delay += b.refillTime(inUse).roundUp()
	}
}

// InUseFor is how long a denial with the reason [limit.InUse] is cached, so that a flood of requests against
// a full limit does not cost a network hop each.
const InUseFor = 5 * time.Millisecond

// In a fixed window, a hold counts in full to the end of its window, and not at all in the next window.

func (f *fixedWindow) lapsesAt(s State, at int64) int64 {
	if _, end := f.windowAt(at); at < s.A && s.C > 0 {
		return end // the counter is in a later window
	}
	f.advance(&s, at)
	return s.B
}

func (f *fixedWindow) add(s State, now, cost int64) State {
	f.advance(&s, now)
	s.C = min(s.C+cost, maxCount)
	return s
}

func (f *fixedWindow) fade(s State, _ int64, h Held) (State, Held) {
	h.faded = h.Units
	return s, h
}

func (f *fixedWindow) addHeld(s State, now, cost int64, h Held) State {
	if now >= h.Until {
		return s
	}
	if f.unaligned && now >= s.B { // the request that held was the first one
		s = openedAt(s, min(now, h.Until-f.window), f.window)
	}
	return f.add(s, now, cost)
}

// In a sliding window counter, a hold counts in full to the end of its window. During the next window it loses
// weight, as the count of its window does.

func (k *slidingCounter) lapsesAt(s State, at int64) int64 {
	c, _ := k.countsAt(&s, at)
	if at < c.start {
		return c.start - (c.start-at-1)/k.window*k.window
	}
	return c.start + k.window
}

func (k *slidingCounter) add(s State, now, cost int64) State {
	c, _ := k.countsAt(&s, now)
	return State{A: c.start, B: c.previous, C: min(c.current+cost, maxCount)}
}

func (k *slidingCounter) fade(s State, now int64, h Held) (State, Held) {
	passed := clamp(now-h.Until, 0, k.window)
	faded, _ := mulDiv(uint64(h.Units), uint64(passed), uint64(k.window))
	h.faded = int64(faded)
	return s, h
}

func (k *slidingCounter) addHeld(s State, now, cost int64, h Held) State {
	switch {
	case now < h.Until:
		return k.add(s, now, cost)
	case now-h.Until >= k.window:
		return s
	}
	c, _ := k.countsAt(&s, now)
	return State{A: c.start, B: min(c.previous+cost, maxCount), C: c.current}
}

// In a sliding window log, a hold counts in full for one window. Its cost is logged as of the start of the hold.

func (l *slidingLog) lapsesAt(_ State, at int64) int64 { return at + l.window }

func (l *slidingLog) fade(s State, now int64, h Held) (State, Held) {
	h.Until = l.lapsesAt(s, h.At) // the window may have been lengthened
	if now >= h.Until {
		h.faded = h.Units
	}
	return s, h
}

func (l *slidingLog) add(s State, now, cost int64) State {
	c, now := l.liveAt(&s, now)
	if cost = min(cost, maxCount-c.used); cost > 0 {
		s.A, s.B, s.C = c.used+cost, c.oldest, c.stamps
		l.stamp(&s, Stamp{now, cost})
		l.keepShort(&s)
	}
	return s
}

func (l *slidingLog) addHeld(s State, now, cost int64, h Held) State {
	if now-h.At >= l.window {
		return s
	}
	c, _ := l.liveAt(&s, now)
	s.A, s.B, s.C = c.used+cost, c.oldest, c.stamps
	l.stamp(&s, Stamp{h.At, cost})
	at := func(i int64) *Stamp { return &s.Log[(s.B+i)%int64(len(s.Log))] }
	for i := s.C - 1; i > 0 && at(i-1).At > at(i).At; i-- {
		*at(i - 1), *at(i) = *at(i), *at(i - 1)
	}
	l.keepShort(&s)
	return s
}

// In a bucket, a hold counts in full for the time of a whole refill. After that, the refill that overflows the
// full bucket pays the hold off. Time alone must not: while other requests use all of the refill, a charge made at
// the hold's start would still be missing from the bucket.

func (b *bucket) lapsesAt(_ State, at int64) int64 { return at + int64(b.full.roundUp()) }

// fade gives h the overflow since h.Until. In the returned state, the bucket is full only after the overflow that
// h has used, so that no other hold uses it again.
func (b *bucket) fade(s State, now int64, h Held) (State, Held) {
	from := max(b.freshAt(s), h.Until)
	h.Until = now
	if b.capacity == 0 {
		h.faded = h.Units
		return s, h
	}
	if from >= now {
		return s, h
	}
	part := min(h.part, b.num-1) // the rate may have changed
	needed := b.refillTime(min(h.Counts(), b.capacity))
	needed.ns -= int64(part / b.den)
	needed.frac -= int64(part % b.den) // a negative frac is less than a nanosecond
	overflow := min(now-from, int64(needed.roundUp()))
	units, rest := b.used(span{overflow, int64(part)})
	h.faded = min(h.faded+int64(units), h.Units)
	h.part = rest
	return State{A: from + overflow}, h
}

func (b *bucket) add(s State, now, cost int64) State {
	d, now := b.deficit(&s, now)
	for range 2 { // more does not count, and might overflow
		part := min(cost, b.capacity)
		d, cost = b.owed(b.plus(d, b.refillTime(part))), cost-part
	}
	return State{A: now + d.ns, B: d.frac, C: stampOf(surplus(&s, now), now)}
}

// owed bounds a deficit. A bucket owes up to one more capacity, so that nobody waits for more than two refills.
func (b *bucket) owed(d span) span {
	most := b.plus(b.full, b.full)
	if most.ns > int64(limit.MaxWindow) {
		most = b.full
	}
	if d.ns > most.ns || d.ns == most.ns && d.frac > most.frac {
		return most
	}
	return d
}

func (b *bucket) addHeld(s State, now, cost int64, h Held) State {
	if cost <= h.faded {
		return s
	}
	return b.add(s, now, cost-h.faded)
}
