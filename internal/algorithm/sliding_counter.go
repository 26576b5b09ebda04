package algorithm

import (
	"math"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// slidingCounter estimates the count in a sliding window from two aligned windows. A request
// fits if p·(1−f) + c stays within the limit: p is the count of the previous window, c that of
// the current one, and f the part of the current one that has passed. This assumes that the
// requests in p came evenly; the typical error is 1/(2·√limit).
//
// State.A is the start of the current window in Unix nanoseconds, State.B is p, and State.C is c.
type slidingCounter struct {
	limit  int64
	window int64 // nanoseconds
	global bool  // see merge
}

// counts is the state at some moment.
type counts struct{ start, previous, current int64 }

// countsAt returns the state at now, and the time for the counter, which is never before the
// current window. If another node started the window, it may not be aligned to this node's
// clock, and neither are those after it, until the counter is fresh: aligning it would lose
// some of its count.
func (k *slidingCounter) countsAt(s *State, now int64) (counts, int64) {
	switch age := now - s.A; {
	case age < k.window:
		return counts{s.A, s.B, s.C}, max(now, s.A)
	case s.C > 0 && age-k.window < k.window:
		return counts{start: s.A + k.window, previous: s.C}, now
	}
	return counts{start: now - now%k.window}, now
}

// room returns how much the limit leaves above the estimate; it is negative if the limit was
// lowered. The weight p·(1−f) is rounded up. Because everything else is an integer, the
// decision is the same as with the exact value.
func (k *slidingCounter) room(c counts, now int64) int64 {
	room := k.limit - c.current
	if c.previous == 0 {
		return room
	}
	weight, rest := mulDiv(uint64(c.previous), uint64(c.start+k.window-now), uint64(k.window))
	if rest > 0 {
		weight++
	}
	return room - int64(weight)
}

func (k *slidingCounter) take(s *State, v *limit.Verdict, now, cost int64) {
	c, now := k.countsAt(s, now)
	room := k.room(c, now)
	v.Limit = k.limit
	if cost > room {
		v.Remaining = max(0, room)
		v.RetryAfter = k.wait(c, now, k.limit-cost)
		v.ResetAfter = k.reset(c, now)
		return
	}
	c.current += cost
	s.A, s.B, s.C = c.start, c.previous, c.current
	v.Allowed = true
	v.Remaining = room - cost
	v.ResetAfter = k.reset(c, now)
}

func (k *slidingCounter) until(s State, now, room int64) time.Duration {
	c, now := k.countsAt(&s, now)
	return k.wait(c, now, room)
}

// wait returns when p·(1−f) + c <= room: in the current window, or if c alone is too much, in
// the next one, where c becomes p.
func (k *slidingCounter) wait(c counts, now, room int64) time.Duration {
	end := c.start + k.window
	if left := room - c.current; left >= 0 {
		return time.Duration(end - k.fallsBeforeEnd(left, c.previous) - now)
	}
	return time.Duration(end - now + k.window - k.fallsBeforeEnd(room, c.current))
}

// fallsBeforeEnd returns how long before the end of a window the weight of count falls to room,
// which is less than count.
func (k *slidingCounter) fallsBeforeEnd(room, count int64) int64 {
	ns, _ := mulDiv(uint64(room), uint64(k.window), uint64(count))
	return int64(ns)
}

// reset returns the time until neither count has any weight.
func (k *slidingCounter) reset(c counts, now int64) time.Duration {
	left := c.start + k.window - now
	switch {
	case c.current > 0:
		return time.Duration(left + k.window)
	case c.previous > 0:
		return time.Duration(left)
	}
	return 0
}

func (k *slidingCounter) peek(s State, now, cost int64) limit.Verdict {
	v := k.inspect(s, now)
	if v.Allowed = cost <= v.Remaining; !v.Allowed {
		v.RetryAfter = k.until(s, now, k.limit-cost)
	}
	return v
}

func (k *slidingCounter) inspect(s State, now int64) limit.Verdict {
	c, now := k.countsAt(&s, now)
	return limit.Verdict{Limit: k.limit, Remaining: max(0, k.room(c, now)), ResetAfter: k.reset(c, now)}
}

// refund gives back to the window in which the cost was taken. If the age is unknown, it only
// gives back to the current window: the count of the previous one is partly forgotten already.
func (k *slidingCounter) refund(s State, now, cost, age int64) State {
	c, now := k.countsAt(&s, now)
	before := age - (now - c.start) // how long before the current window the cost was taken, if positive
	switch {
	case before <= 0 && c.current > 0:
		s.C -= min(cost, s.C) // s is in the window of now
	case before <= 0 || before > k.window:
		return s
	case c.start == s.A:
		s.B -= min(cost, s.B)
	case c.previous > 0:
		s.C -= min(cost, s.C) // s is in the window before
	default:
		return s
	}
	if s.B == 0 && s.C == 0 {
		s.A = now - now%k.window // aligned, like a fresh counter
	}
	return s
}

func (k *slidingCounter) freshAt(s State) int64 {
	end := s.A + k.window
	switch {
	case s.C > 0:
		return end + min(k.window, math.MaxInt64-end) // times end in 2262
	case s.B > 0:
		return end
	}
	return s.A
}

// carry keeps the counts. If the window's length changes, it counts the estimate as used in the
// window that contains now.
func (k *slidingCounter) carry(from strategy, s State, now int64) State {
	if log, ok := from.(*slidingLog); ok {
		return k.carryLog(log, s, now)
	}
	old := from.(*slidingCounter)
	if k.window == old.window {
		return s
	}
	c, now := old.countsAt(&s, now)
	used := old.limit - old.room(c, now)
	if used == 0 {
		return State{}
	}
	if k.window < old.window && !k.global { // an excess would keep the next window closed too
		used = min(used, k.limit)
	}
	return State{A: now - now%k.window, C: used}
}
