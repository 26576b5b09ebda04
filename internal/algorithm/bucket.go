package algorithm

import (
	"math/bits"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// bucket is a token bucket or a leaky bucket. Both use GCRA: the state is the moment at which
// the bucket will be full again. (For a leaky bucket, it will be drained. One that queues k
// requests behind the one that is served admits what a token bucket of 1+k does.) A unit
// postpones that moment by window/limit. It fits if the moment is then no further away than the
// whole capacity takes to refill.
//
// The moment is an exact rational: State.A is Unix nanoseconds, and State.B the fraction of a
// nanosecond in 1/den. State.C is the time of the last charge or refund, unless it is negative; see surplus.
type bucket struct {
	num, den uint64 // a unit takes num/den ns to refill, in lowest terms
	unit     span   // the same as a span
	full     span   // the time that the whole capacity takes to refill
	capacity int64
	queue    bool // admitted requests wait for those before them
}

// span is a duration of ns + frac/den nanoseconds, 0 <= frac < den.
type span struct{ ns, frac int64 }

// roundUp returns the span in nanoseconds, rounded up.
func (d span) roundUp() time.Duration {
	if d.frac > 0 {
		d.ns++
	}
	return time.Duration(d.ns)
}

func newBucket(s limit.Spec) *bucket {
	b := &bucket{capacity: capacityOf(s), queue: s.Algorithm == limit.LeakyBucket && !s.Police}
	if s.Limit == 0 {
		b.num, b.den = 1, 1 // not used: no cost fits
		return b
	}
	g := gcd(uint64(s.Window), uint64(s.Limit))
	b.num, b.den = uint64(s.Window)/g, uint64(s.Limit)/g
	b.unit = span{int64(b.num / b.den), int64(b.num % b.den)}
	b.full = b.refillTime(b.capacity)
	return b
}

func gcd(a, b uint64) uint64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// refillsInTime reports whether the capacity refills within MaxWindow, so that no moment overflows.
func refillsInTime(s limit.Spec) bool {
	hi, lo := bits.Mul64(uint64(capacityOf(s)), uint64(s.Window))
	maxHi, maxLo := bits.Mul64(uint64(limit.MaxWindow), uint64(s.Limit))
	return hi < maxHi || hi == maxHi && lo <= maxLo
}

// refillTime returns how long the units take to refill.
func (b *bucket) refillTime(units int64) span {
	if units == 1 { // the usual cost
		return b.unit
	}
	ns, frac := mulDiv(uint64(units), b.num, b.den)
	return span{int64(ns), int64(frac)}
}

func (b *bucket) plus(d, more span) span {
	d.ns += more.ns
	d.frac += more.frac
	if d.frac >= int64(b.den) {
		d.ns++
		d.frac -= int64(b.den)
	}
	return d
}

// used returns how many units are missing, and the rest in 1/num of a unit.
func (b *bucket) used(deficit span) (units, rest uint64) {
	hi, lo := bits.Mul64(uint64(deficit.ns), b.den)
	lo, carry := bits.Add64(lo, uint64(deficit.frac), 0)
	if hi += carry; hi == 0 {
		return lo / b.num, lo % b.num
	}
	return bits.Div64(hi, lo, b.num)
}

func (b *bucket) remaining(deficit span) int64 {
	units, rest := b.used(deficit)
	if rest > 0 {
		units++
	}
	return max(0, b.capacity-int64(units))
}

// deficit returns how long the bucket takes to be full, and the time for the counter, which is
// never before the last charge.
func (b *bucket) deficit(s *State, now int64) (span, int64) {
	now = max(now, s.C)
	if s.A < now {
		return span{}, now
	}
	return span{s.A - now, s.B}, now
}

// excess returns by how many nanoseconds the span exceeds the capacity, rounded up; 0 or less
// if it does not.
func (b *bucket) excess(d span) int64 {
	over := d.ns - b.full.ns
	if d.frac > b.full.frac {
		over++
	}
	return over
}

func (b *bucket) take(s *State, v *limit.Verdict, now, cost int64) {
	before, now := b.deficit(s, now)
	after := b.plus(before, b.refillTime(cost))
	v.Limit = b.capacity
	if wait := b.excess(after); wait > 0 {
		v.Remaining = b.remaining(before)
		v.RetryAfter = time.Duration(wait)
		v.ResetAfter = before.roundUp()
		return
	}
	s.A, s.B, s.C = now+after.ns, after.frac, stampOf(surplus(s, now), now)
	v.Allowed = true
	v.Remaining = b.remaining(after)
	v.ResetAfter = after.roundUp()
	if b.queue {
		v.Delay = before.roundUp()
	}
}

func (b *bucket) peek(s State, now, cost int64) limit.Verdict {
	v := b.inspect(s, now)
	d, _ := b.deficit(&s, now)
	wait := b.excess(b.plus(d, b.refillTime(cost)))
	switch {
	case wait > 0:
		v.RetryAfter = time.Duration(wait)
		return v
	case b.queue:
		v.Delay = d.roundUp()
	}
	v.Allowed = true
	return v
}

func (b *bucket) inspect(s State, now int64) limit.Verdict {
	d, _ := b.deficit(&s, now)
	return limit.Verdict{Limit: b.capacity, Remaining: b.remaining(d), ResetAfter: d.roundUp()}
}

// refund may make the bucket full, but no more. It ignores the age, because the state does not
// say whether the bucket was full in between, and so has refilled the cost already. In that
// case, refund gives back too much: at most what refills in that age, and never more than the
// cost.
func (b *bucket) refund(s State, now, cost, _ int64) State {
	d, now := b.deficit(&s, now)
	if d == (span{}) {
		return s
	}
	back := b.refillTime(min(cost, b.capacity))
	d.ns -= back.ns
	if d.frac -= back.frac; d.frac < 0 {
		d.ns--
		d.frac += int64(b.den)
	}
	return State{A: now + d.ns, B: d.frac, C: stampOf(surplus(&s, now), now)}
}

func (b *bucket) until(s State, now, room int64) time.Duration {
	d, _ := b.deficit(&s, now)
	left := b.refillTime(room)
	d.ns -= left.ns
	d.frac -= left.frac // a negative frac is less than a nanosecond
	return max(d.roundUp(), 0)
}

func (b *bucket) freshAt(s State) int64 { return int64(span{s.A, s.B}.roundUp()) }

// carry keeps the units that are used. With a limit of 0 there is no refill time to convert,
// and it keeps nothing.
func (b *bucket) carry(from strategy, s State, now int64) State {
	old := from.(*bucket)
	deficit, now := old.deficit(&s, now)
	units, rest := old.used(deficit)
	returning := b.returningSurplus(old, &s, now)
	units += uint64(returning)
	aside := surplus(&s, now) - returning + max(0, int64(units)-b.capacity)
	d := b.full
	if int64(units) < b.capacity {
		part, inexact := mulDiv(rest, b.num, old.num) // in 1/den ns
		if inexact > 0 {
			part++ // round up, so that no budget is created
		}
		d = b.plus(b.refillTime(int64(units)), span{int64(part / b.den), int64(part % b.den)})
	}
	return State{A: now + d.ns, B: d.frac, C: stampOf(aside, now)}
}

// mulDiv returns a*b/c and the remainder. The product may have 128 bits, but the quotient must
// fit into 64.
func mulDiv(a, b, c uint64) (quo, rem uint64) {
	hi, lo := bits.Mul64(a, b)
	if hi == 0 { // much cheaper, and the usual case
		return lo / c, lo % c
	}
	return bits.Div64(hi, lo, c)
}
