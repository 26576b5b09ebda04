package algorithm

import (
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// slidingLog admits at most limit in any window, however aligned. It keeps a stamp of each
// admission for exactly one window.
//
// State.Log is a ring buffer in order of time. State.B is the index of its oldest stamp,
// State.C the number of stamps, and State.A the sum of their costs. A refused request leaves no
// stamp: otherwise a client that keeps trying would never be admitted. Expired stamps are
// removed when a Take is admitted; a refused one skips fewer stamps than its cost.
type slidingLog struct {
	limit  int64
	window int64 // nanoseconds
	short  bool  // the log is a SlidingWindow; see short_log.go
}

func (l *slidingLog) take(s *State, v *limit.Verdict, now, cost int64) {
	c, now := l.liveAt(s, now)
	v.Limit = l.limit
	if cost > l.limit-c.used {
		v.Remaining = max(0, l.limit-c.used)
		v.RetryAfter = l.wait(s.Log, c, now, l.limit-cost)
		v.ResetAfter = l.reset(s.Log, c, now)
		return
	}
	s.A, s.B, s.C = c.used+cost, c.oldest, c.stamps
	l.stamp(s, Stamp{now, cost})
	l.keepShort(s)
	v.Allowed = true
	v.Remaining = l.limit - s.A
	v.ResetAfter = time.Duration(l.window)
}

func (l *slidingLog) peek(s State, now, cost int64) limit.Verdict {
	v := l.inspect(s, now)
	if v.Allowed = cost <= v.Remaining; !v.Allowed {
		v.RetryAfter = l.until(s, now, l.limit-cost)
	}
	return v
}

func (l *slidingLog) inspect(s State, now int64) limit.Verdict {
	c, now := l.liveAt(&s, now)
	return limit.Verdict{Limit: l.limit, Remaining: max(0, l.limit-c.used), ResetAfter: l.reset(s.Log, c, now)}
}

func (l *slidingLog) until(s State, now, room int64) time.Duration {
	c, now := l.liveAt(&s, now)
	return l.wait(s.Log, c, now, room)
}

// wait returns the time until enough of the oldest stamps have expired that the others fit into
// room.
func (l *slidingLog) wait(log []Stamp, c liveStamps, now, room int64) time.Duration {
	i := c.oldest
	for missing := c.used - room - log[i].Cost; missing > 0; missing -= log[i].Cost {
		i = nextIndex(log, i)
	}
	return time.Duration(log[i].At + l.window - now)
}

// reset returns the time until the newest stamp has expired.
func (l *slidingLog) reset(log []Stamp, c liveStamps, now int64) time.Duration {
	if c.stamps == 0 {
		return 0
	}
	return time.Duration(log[c.newest(log)].At + l.window - now)
}

// liveStamps is the part of a log that counts at some moment.
type liveStamps struct{ used, oldest, stamps int64 }

// liveAt returns the part of the log that counts at now, and the time for the counter, which is
// never before the newest stamp.
func (l *slidingLog) liveAt(s *State, now int64) (liveStamps, int64) {
	c := liveStamps{s.A, s.B, s.C}
	if c.stamps == 0 {
		return liveStamps{}, now
	}
	last := s.Log[c.newest(s.Log)].At
	if now-last >= l.window {
		return liveStamps{}, now
	}
	now = max(now, last)
	for oldest := &s.Log[c.oldest]; now-oldest.At >= l.window; oldest = &s.Log[c.oldest] {
		c.used -= oldest.Cost
		c.oldest = nextIndex(s.Log, c.oldest)
		c.stamps--
	}
	return c, now
}

// newest returns the index of the newest stamp. There must be one.
func (c liveStamps) newest(log []Stamp) int64 {
	i := c.oldest + c.stamps - 1
	if n := int64(len(log)); i >= n {
		return i - n
	}
	return i
}

// copyTo copies the stamps from their ring buffer to the beginning of dst, and returns dst.
func (c liveStamps) copyTo(dst, ring []Stamp) []Stamp {
	copied := copy(dst[:c.stamps], ring[c.oldest:])
	copy(dst[copied:c.stamps], ring)
	return dst
}

// nextIndex returns the next index in the ring.
func nextIndex(log []Stamp, i int64) int64 {
	if i++; i == int64(len(log)) {
		return 0
	}
	return i
}

// stamp appends a stamp, or adds its cost to the newest one if that is from the same moment.
func (l *slidingLog) stamp(s *State, stamp Stamp) {
	if s.C > 0 {
		if last := &s.Log[liveStamps{s.A, s.B, s.C}.newest(s.Log)]; last.At == stamp.At {
			last.Cost += stamp.Cost
			return
		}
	}
	if n := int64(len(s.Log)); s.C == n || n > 64 && s.C < n/8 {
		l.resize(s)
	}
	s.C++
	s.Log[liveStamps{s.A, s.B, s.C}.newest(s.Log)] = stamp
}

// resize makes room for twice as many stamps, but not for more than can be admitted. It also
// frees the memory of an earlier burst.
func (l *slidingLog) resize(s *State) {
	size := max(4, 2*s.C)
	if s.C < l.limit { // else holds have cost more than they held
		size = min(size, l.limit)
	}
	if l.short {
		size = min(size, max(s.C, MaxExact)+1)
	}
	s.Log = liveStamps{s.A, s.B, s.C}.copyTo(make([]Stamp, size), s.Log)
	s.B = 0
}

// refund removes the cost from the stamps since it was taken, beginning with the oldest of
// them. Later stamps would expire later, so removing them would give back too much. If the age
// is unknown, it begins with the newest stamp, which would have stayed longest.
func (l *slidingLog) refund(s State, now, cost, age int64) State {
	c, now := l.liveAt(&s, now)
	if age >= l.window {
		return s
	}
	back := min(cost, c.used)
	c.used -= back
	if age > 0 {
		back -= l.refundFrom(s.Log, &c, now-age, back)
	}
	for back > 0 {
		last := &s.Log[c.newest(s.Log)]
		part := min(back, last.Cost)
		back -= part
		if last.Cost -= part; last.Cost == 0 {
			c.stamps--
		}
	}
	s.A, s.B, s.C = c.used, c.oldest, c.stamps
	return s
}

// refundFrom removes up to most from the stamps since taken, the oldest first, and returns how
// much it has removed.
func (l *slidingLog) refundFrom(log []Stamp, c *liveStamps, taken, most int64) (found int64) {
	stamp := func(i int64) *Stamp { return &log[(c.oldest+i)%int64(len(log))] }
	from := int64(sort.Search(int(c.stamps), func(i int) bool { return stamp(int64(i)).At >= taken }))
	to := from
	for i := from; i < c.stamps; i++ {
		part := min(most-found, stamp(i).Cost)
		found += part
		if stamp(i).Cost -= part; stamp(i).Cost > 0 {
			*stamp(to) = *stamp(i)
			to++
		}
	}
	c.stamps = to
	return found
}

func (l *slidingLog) freshAt(s State) int64 {
	if s.C == 0 {
		return 0
	}
	return s.Log[liveStamps{s.A, s.B, s.C}.newest(s.Log)].At + l.window
}

// carry removes the stamps that have expired under from, because a longer window must not count
// them again.
func (l *slidingLog) carry(from strategy, s State, now int64) State {
	if counter, ok := from.(*slidingCounter); ok {
		return l.carryCounts(counter, s, now)
	}
	c, _ := from.(*slidingLog).liveAt(&s, now)
	s.A, s.B, s.C = c.used, c.oldest, c.stamps
	if l.short && s.C > MaxExact {
		return l.coarsen(s, MaxExact)
	}
	return s
}
