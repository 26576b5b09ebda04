package algorithm

import (
	"math"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// A Total is what a counter has counted in a calendar period that is over. It is kept until the next period ends.
// The zero Total is none.
type Total struct {
	Used int64
	// returned is how many units were refunded or reset in the period. A [Mark] ends with its period, so this is
	// all that keeps an earlier copy from undoing a refund.
	returned int64

	start, end, keptUntil minute
}

// A minute is a Unix time in minutes. It can express midnight in every time zone, and makes a Total a third smaller.
type minute uint32

func minuteOf(at int64) minute { return minute(at / int64(time.Minute)) }

func (m minute) nanos() int64 { return int64(m) * int64(time.Minute) }

// maxTransit is by how much the handoffs of a counter may have delayed the end of its window.
const maxTransit = int64(time.Minute)

// Exists reports whether t is not the zero Total.
func (t Total) Exists() bool { return t.end != 0 }

// Period returns the start and the end of the period, in UTC.
func (t Total) Period() (start, end time.Time) {
	return time.Unix(0, t.start.nanos()).UTC(), time.Unix(0, t.end.nanos()).UTC()
}

// Contains reports whether a time is in the period.
func (t Total) Contains(at int64) bool { return t.start.nanos() <= at && at < t.end.nanos() }

// AsOf returns t, or the zero Total if the next period has ended too.
func (t Total) AsOf(now int64) Total {
	if now >= t.keptUntil.nanos() {
		return Total{}
	}
	return t
}

// Charge returns the total with a cost that has become known late.
func (t Total) Charge(cost int64) Total {
	t.Used = min(t.Used+min(cost, maxCount), maxCount)
	return t
}

// Refund returns the total without a cost that was refunded late.
func (t Total) Refund(cost int64) Total {
	cost = min(cost, t.Used)
	t.Used -= cost
	t.returned = min(t.returned+cost, maxReturned)
	return t
}

// Merge returns the total of the later period. Of two copies of one period, it takes the larger count, after each has
// lost the refunds that only the other knows.
func (t Total) Merge(other Total) Total {
	if t.end < other.end {
		t, other = other, t
	}
	if t.end > other.end {
		t.start = max(t.start, other.end) // the first month under a new billing day is shorter
		return t
	}
	returned := max(t.returned, other.returned)
	return Total{
		Used:     max(t.Used+t.returned, other.Used+other.returned) - returned,
		returned: returned,
		start:    max(t.start, other.start), end: t.end, keptUntil: max(t.keptUntil, other.keptUntil),
	}
}

// HasTotals reports whether the rule's counters keep the total of their previous period.
func (r *Rule) HasTotals() bool { return r.Calendar != limit.NoCalendar }

// EmptyTotal returns a total without usage for the period that contains a time. The rule must have totals.
func (r *Rule) EmptyTotal(at int64) Total {
	f := r.compiled().strategy.(*fixedWindow)
	return f.emptyTotal(f.windowAt(at))
}

func (f *fixedWindow) emptyTotal(start, end int64) Total {
	_, keptUntil := f.windowAt(end)
	return Total{start: minuteOf(start), end: minuteOf(end), keptUntil: minuteOf(keptUntil)}
}

// EndedTotal returns the total of a counter whose period has ended by now, and otherwise the zero Total. The mark is
// the counter's, even if it is gone. The rule must have totals.
func (r *Rule) EndedTotal(s State, m Mark, now int64) Total {
	f := r.compiled().strategy.(*fixedWindow)
	if s.C == 0 {
		return f.emptiedTotal(m, now)
	}
	if s.B-now > maxTransit { // saves the calendar
		return Total{}
	}
	end := f.nearestBorder(s.B)
	if end > now {
		return Total{}
	}
	total := f.emptyTotal(f.nearestBorder(s.A), end)
	total.Used = min(s.C, maxCount)
	total.returned = m.returnedBefore(end)
	return total
}

// emptiedTotal is EndedTotal for a counter without usage. If refunds or a reset have emptied it, it still has a total,
// which lowers earlier copies.
func (f *fixedWindow) emptiedTotal(m Mark, now int64) Total {
	if m.Returned <= 0 || m.Until-now > maxTransit {
		return Total{}
	}
	start, end := f.windowAt(m.Until - halfDay)
	if end > now || m.returnedBefore(end) == 0 {
		return Total{}
	}
	total := f.emptyTotal(start, end)
	total.returned = m.Returned
	return total
}

// returnedBefore returns the refunded units, if the mark belongs to the period with the given end.
func (m Mark) returnedBefore(end int64) int64 {
	if m.Last >= end || isOtherDay(m.Until, end) {
		return 0
	}
	return m.Returned
}

// nearestBorder returns the midnight that a start or an end stands for, which may have traveled.
func (f *fixedWindow) nearestBorder(at int64) int64 {
	border, _ := f.nearest(at)
	if isOtherDay(border, at) { // see billing_day.go
		return f.nearestMidnight(at)
	}
	return border
}

// A total travels and is saved in the Log of a shipped fixed window, which earlier versions read and ignore. Unlike
// other shipped times, its times are absolute, because periods are the same on all nodes.

// AddTo puts the total into the result of [Rule.Ship], if it exists.
func (t Total) AddTo(w *Shipped) {
	if t.Exists() {
		w.Log = []Stamp{{At: int64(t.keptUntil)}, {At: int64(t.end), Cost: t.Used}, {At: int64(t.start), Cost: t.returned}}
	}
}

// ReceiveTotal is the reverse of [Total.AddTo]. The result is valid for any w. The rule must have totals.
func (r *Rule) ReceiveTotal(w Shipped, now int64) Total {
	if len(w.Log) != 3 {
		return Total{}
	}
	keptUntil, end, start := w.Log[0].At, w.Log[1].At, w.Log[2].At
	isOrdered := 0 < start && start < end && end < keptUntil && keptUntil <= int64(minuteOf(math.MaxInt64))
	// A total from a node whose clock is far ahead would replace the true ones.
	if !isOrdered || end > int64(minuteOf(now+halfDay)) {
		return Total{}
	}
	return Total{
		Used: clamp(w.Log[1].Cost, 0, maxCount), returned: clamp(w.Log[2].Cost, 0, maxReturned),
		start: minute(start), end: minute(end), keptUntil: minute(keptUntil),
	}
}

// ReportUntil returns for how long the owner of a counter has use for the report of a charge that was made at the given
// time. After a calendar period, the charge no longer limits anybody, but it belongs to the period's total.
func (r *Rule) ReportUntil(at int64) int64 {
	if r.HasTotals() {
		return r.EmptyTotal(at).keptUntil.nanos()
	}
	return r.ExpiresAt(at)
}
