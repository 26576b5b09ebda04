package algorithm

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Mark records the refunds of a counter. Copies of a counter merge to the stricter one, so a copy from before a
// refund would undo it. The mark says by how much such a copy has to be lowered first. A counter without refunds
// has the zero Mark.
//
// Its times are Unix nanoseconds. On the way to another node or a disk they are relative; see [Mark.Shift].
type Mark struct {
	Life     int64 // an id, chosen with the first refund; totals of different lives are not compared
	Returned int64 // the units that were refunded in this life
	Peak     int64 // the most that a copy from before a refund can count, including lent units
	Until    int64 // when everything that was used before the refunds has expired
	Last     int64 // the time of the latest refund

	ResetAt  int64 // the time of the latest reset, if HasReset
	HasReset bool
}

const (
	// markLinger is how long a mark is kept after its Until. Nodes drop it at slightly different times. What the
	// first of them charges afterwards must end too late to be taken for refunded by the others.
	markLinger = int64(2 * time.Second)
	// maxReturned keeps totals from overflowing.
	maxReturned = 1 << 62
)

// Gone reports whether the mark may be dropped. The zero Mark is always gone.
func (m Mark) Gone(now int64) bool { return m.Returned <= 0 || now-markLinger >= m.Until }

// Shift returns the mark with its times moved by so much. A mark is sent as m.Shift(-now).
func (m Mark) Shift(by int64) Mark {
	if m.Returned > 0 {
		m.Until += by
		m.Last += by
	}
	if m.HasReset {
		m.ResetAt += by
	}
	return m
}

// Receive converts a mark that was sent to this node's clock. The result is valid for any m.
func (m Mark) Receive(now int64) Mark {
	if m.Gone(0) {
		return Mark{}
	}
	m.Returned = min(m.Returned, maxReturned)
	m.Peak = clamp(m.Peak, 0, maxReturned)
	m.Until = min(m.Until, 2*int64(limit.MaxWindow))
	m.Last = clamp(m.Last, -2*int64(limit.MaxWindow), 0)
	m.ResetAt = clamp(m.ResetAt, -2*int64(limit.MaxWindow), 0)
	return m.Shift(now)
}

// Add returns the mark after a refund of so many units. Before the refund, the counter had used units that
// would have expired at freshAt.
func (m Mark) Add(now, returned, used, freshAt int64) Mark {
	switch {
	case m.Gone(now):
		m = Mark{Life: now}
	case now >= m.Until:
		m.Peak = 0
	}
	m.Returned = min(m.Returned+returned, maxReturned)
	m.Peak = max(m.Peak, used)
	m.Until = max(m.Until, freshAt)
	m.Last = now
	return m
}

// AddReset returns the mark after a reset. The reset empties earlier copies that count at most so many units and
// expire by freshAt.
func (m Mark) AddReset(now, units, freshAt int64) Mark {
	if m.Returned > maxReturned-units { // a total that cannot grow would lower no copy
		m.Life = max(now, m.Life+1)
		m.Returned = units
	}
	m = m.Add(now, units, units, freshAt)
	m.ResetAt, m.HasReset = now, true
	return m
}

// ResetSince reports whether the mark records a reset at or after the given time.
func (m Mark) ResetSince(at int64) bool { return m.HasReset && m.ResetAt >= at }

// supersedes reports whether m has a reset and began after the other mark. For example, a holder makes a refund and
// freezes before replicating it, and its successor then resets the counter.
//
// It compares lives because they do not change in transit, as times do. If two nodes disagreed about the order,
// a replica could keep a mark that its holder has discarded, and erase the holder's later charges.
func (m Mark) supersedes(other Mark, now int64) bool {
	return m.HasReset && m.Life > other.Life && now < m.Until
}

// Beyond returns how many refunded units m records that a copy with the other mark lacks.
func (m Mark) Beyond(other Mark, now int64) int64 {
	switch {
	case m.Gone(now):
		return 0
	case other.Gone(now):
		return m.Returned
	case other.Life == m.Life:
		return max(0, m.Returned-other.Returned)
	case now >= other.Until, m.supersedes(other, now) && m.ResetAt > other.Last:
		return m.Returned
	}
	return 0 // the two were counted apart
}

// Merge returns the mark of two merged copies. Within one life it keeps the larger total. Of two lives it keeps
// the later life if that life has a reset, and otherwise the life that ends later.
func (m Mark) Merge(other Mark, now int64) Mark {
	switch {
	case m.Gone(now) && other.Gone(now):
		return Mark{}
	case m.Gone(now):
		return other
	case other.Gone(now):
		return m
	case m.Life != other.Life:
		return m.mergeLives(other, now)
	}
	if other.Returned > m.Returned || other.Returned == m.Returned && other.Peak > m.Peak {
		m, other = other, m
	}
	if other.Returned == m.Returned {
		m.Last = min(m.Last, other.Last) // time in transit makes a refund seem later
	}
	sameReset := other.HasReset && other.Returned == m.Returned
	if !m.HasReset || sameReset && other.ResetAt < m.ResetAt {
		m.ResetAt, m.HasReset = other.ResetAt, other.HasReset
	}
	m.Until = max(m.Until, other.Until)
	return m
}

// mergeLives is Merge for marks of different lives.
func (m Mark) mergeLives(other Mark, now int64) Mark {
	if m.Life < other.Life {
		m, other = other, m
	}
	if other.Until > m.Until && !m.supersedes(other, now) {
		m, other = other, m
	}
	if other.HasReset && !m.ResetSince(other.ResetAt) {
		m.ResetAt, m.HasReset = other.ResetAt, true
	}
	m.Until = max(m.Until, other.Until)
	return m
}

// Covers reports whether s may be an earlier state of the counter that has the mark m. Such a state is no higher
// than the peak, and ends no later than the mark. Both comparisons allow for a copy that has traveled.
func (r *Rule) Covers(m Mark, s State, now int64) bool {
	cycle := int64(r.Cycle())
	if _, ok := r.compiled().strategy.(*bucket); ok { // its end says how high it is
		return r.FreshAt(s)-m.bucketDelay(cycle, now) <= m.Until
	}
	return r.Counted(s, now) <= m.Peak+r.compiled().capacity/100 && r.FreshAt(s)-cycle/2 <= m.Until
}

// bucketDelay returns for how long a copy of a bucket may have traveled, if the bucket refills in cycle. A slow
// bucket gets 1% of its refill time, as a window gets 1% of its limit. That allowance shrinks as the mark nears
// its end, because another node may have dropped the mark and made new charges.
func (m Mark) bucketDelay(cycle, now int64) int64 {
	least := min(cycle/10, markLinger/2)
	return max(least, min(cycle/100, (m.Until-now)/10))
}

// Counted returns how many units s counts. Unlike [Rule.Used], it counts the units of a sliding counter's
// previous window in full.
func (r *Rule) Counted(s State, now int64) int64 {
	if k, ok := r.compiled().strategy.(*slidingCounter); ok {
		c, _ := k.countsAt(&s, now)
		return c.previous + c.current
	}
	return r.Used(r, s, now)
}

// Lower takes refunded units out of s, which is an earlier copy of the state later. Do not use s afterwards.
func (r *Rule) Lower(s, later State, now, units int64) State {
	if units >= r.Counted(s, now) {
		return State{}
	}
	switch j := r.compiled().strategy.(type) {
	case *slidingCounter:
		return j.lower(s, later, now, units)
	case *bucket:
		if units > j.capacity { // it is in debt, and one refund returns the capacity at most
			s = j.refund(s, now, j.capacity, 0)
			units -= j.capacity
		}
	}
	return r.compiled().strategy.refund(s, now, units, 0)
}

// lower takes units out of the current window as far as the later state has fewer there, and the rest out of
// the previous window.
func (k *slidingCounter) lower(s, later State, now, units int64) State {
	c, _ := k.countsAt(&s, now)
	l, _ := k.countsAt(&later, now)
	var stays int64
	if apart := max(l.start-c.start, c.start-l.start); apart < k.window/2 {
		stays = l.current
	}
	current := clamp(c.current-stays, 0, units)
	return State{A: c.start, B: max(0, c.previous-(units-current)), C: c.current - current}
}
