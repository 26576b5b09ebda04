package algorithm

import (
	"math"
	"sort"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// fixedWindow counts in windows that are aligned to the Unix epoch or to a calendar, or that
// start at the first request (see first_request.go). It admits
// at most limit in each, so up to twice that across a boundary.
//
// State.A and State.B are the start and the end of the window in Unix nanoseconds, and State.C
// is the count in it. Because both ends are stored, most checks need neither a division nor a
// calendar.
type fixedWindow struct {
	limit    int64
	window   int64 // nanoseconds; 0 for a calendar
	calendar limit.Calendar
	zone     *time.Location
	day      int // on which a month starts; 0: the first

	unaligned bool  // a window starts at the first request
	longest   int64 // the length of an unaligned window; otherwise no bound

	// latest has the calendar windows that were looked up last. A lookup takes longer than the rest of merging a
	// counter. There are three, because a start or end that has traveled may fall just outside the current window.
	latest atomic.Pointer[[3]calendarWindow]
}

type calendarWindow struct{ start, end int64 }

// newFixedWindow requires a Spec whose time zone was checked.
func newFixedWindow(s limit.Spec) *fixedWindow {
	f := &fixedWindow{limit: s.Limit, window: int64(s.Window), calendar: s.Calendar}
	f.longest = math.MaxInt64
	if s.Starts == limit.StartsFirstRequest {
		f.unaligned, f.longest = true, f.window
	}
	if s.Calendar != limit.NoCalendar {
		f.zone, _ = loadZone(s.Timezone)
		f.day = int(s.BillingDay)
	}
	return f
}

// windowAt returns the window in which a fresh counter would count a request at now.
func (f *fixedWindow) windowAt(now int64) (start, end int64) {
	if f.unaligned {
		return now, now + f.window
	}
	if f.calendar != limit.NoCalendar {
		return f.calendarWindowAt(now)
	}
	start = now - now%f.window
	return start, start + f.window
}

func (f *fixedWindow) calendarWindowAt(now int64) (start, end int64) {
	var known [3]calendarWindow
	if latest := f.latest.Load(); latest != nil {
		known = *latest
	}
	for _, w := range known {
		if w.start <= now && now < w.end {
			return w.start, w.end
		}
	}
	if f.day != 0 {
		start, end = billingMonthAt(now, f.day, f.zone)
	} else {
		start, end = calendarWindowAt(f.calendar, now, f.zone)
	}
	f.latest.Store(&[3]calendarWindow{{start, end}, known[0], known[1]})
	return start, end
}

// WindowEnd returns when the window that contains now ends. It returns false unless the rule is a fixed
// window that follows the clock or the calendar.
func (r *Rule) WindowEnd(now time.Time) (time.Time, bool) {
	f, ok := r.compiled().strategy.(*fixedWindow)
	if !ok || f.unaligned {
		return time.Time{}, false
	}
	_, end := f.windowAt(now.UnixNano())
	return time.Unix(0, end), true
}

// advance opens a new window if the old one is over, and returns the time for the counter. A
// time before the window counts as its start: otherwise a late request would open the old
// window again.
func (f *fixedWindow) advance(s *State, now int64) int64 {
	if now >= s.B {
		f.open(s, now)
	}
	return max(now, f.startOf(s))
}

// open replaces the window of s, which is over, by an empty one.
func (f *fixedWindow) open(s *State, now int64) {
	if f.unaligned {
		*s = openedAt(*s, now, f.window)
		return
	}
	s.A, s.B = f.windowAt(now)
	s.C = 0
}

// take opens a new window in place, although a refusal must not change the state: a new window
// has room for any valid cost, so it never refuses.
func (f *fixedWindow) take(s *State, v *limit.Verdict, now, cost int64) {
	now = f.advance(s, now)
	v.Limit = f.limit
	v.ResetAfter = time.Duration(s.B - now)
	if cost > f.limit-s.C {
		v.Remaining = max(0, f.limit-s.C)
		v.RetryAfter = v.ResetAfter
		return
	}
	s.C += cost
	v.Allowed = true
	v.Remaining = f.limit - s.C
}

func (f *fixedWindow) peek(s State, now, cost int64) limit.Verdict {
	v := f.inspect(s, now)
	if cost > v.Remaining {
		v.RetryAfter = v.ResetAfter
		return v
	}
	v.Allowed = true
	return v
}

func (f *fixedWindow) inspect(s State, now int64) limit.Verdict {
	now = f.advance(&s, now)
	v := limit.Verdict{Limit: f.limit, Remaining: max(0, f.limit-s.C)}
	if s.C > 0 {
		v.ResetAfter = time.Duration(s.B - now)
	}
	return v
}

// refund gives back to the window in which the cost was taken, unless that is over.
func (f *fixedWindow) refund(s State, now, cost, age int64) State {
	if now >= s.B || s.C == 0 || age > max(0, now-s.A) {
		return s
	}
	s.C -= min(cost, s.C)
	switch {
	case s.C > 0:
	case f.unaligned: // the next request starts a window
		s.A = min(s.A, now)
		s.B = s.A
	default: // realign the window, like that of a fresh counter
		s.A, s.B = f.windowAt(max(now, s.A))
	}
	return s
}

func (f *fixedWindow) until(s State, now, _ int64) time.Duration {
	return time.Duration(s.B - max(now, f.startOf(&s)))
}

func (f *fixedWindow) freshAt(s State) int64 {
	if s.C == 0 {
		return s.A
	}
	return s.B
}

// carry keeps the count, in the window that contains now. A month keeps its end if only the billing day differs.
func (f *fixedWindow) carry(from strategy, s State, now int64) State {
	old := from.(*fixedWindow)
	now = old.advance(&s, now)
	if s.C == 0 {
		return State{}
	}
	if f.unaligned {
		return f.carryUnaligned(old, s, now)
	}
	if old.unaligned || f.window != old.window || f.calendar != old.calendar || f.zone.String() != old.zone.String() {
		s.A, s.B = f.windowAt(now)
	}
	return s
}

// calendarWindowAt returns the period in the zone that contains now, from its first midnight to
// the next one, in Unix nanoseconds. A day has 23 or 25 hours when the clocks change.
func calendarWindowAt(c limit.Calendar, now int64, zone *time.Location) (start, end int64) {
	local := time.Unix(0, now).In(zone)
	y, m, d := local.Date()
	months, days := 0, 0
	switch c {
	case limit.CalendarWeek:
		sinceMonday := (int(local.Weekday()) + 6) % 7
		d, days = d-sinceMonday, 7
	case limit.CalendarMonth:
		d, months = 1, 1
	case limit.CalendarYear:
		m, d, months = time.January, 1, 12
	default:
		days = 1
	}
	end = midnight(y, m, d, zone)
	// This usually runs once. But if clocks go back over midnight, the date of now may be that
	// of a day whose window is already over.
	for end <= now {
		start = end
		m, d = m+time.Month(months), d+days
		end = midnight(y, m, d, zone)
	}
	return start, end
}

// midnight returns the first moment at which the date in the zone is y-m-d or later. time.Date
// does not return it if clocks go forward at midnight: there is no 00:00 then, and Date returns
// 23:00 of the day before. Time.ZoneBounds does not help to find the change: on the last day of
// a leap year after 2037, it returns one in the past.
func midnight(y int, m time.Month, d int, zone *time.Location) int64 {
	utc := time.Date(y, m, d, 0, 0, 0, 0, time.UTC)
	ahead := func(t time.Time) time.Duration {
		_, seconds := t.In(zone).Zone()
		return time.Duration(seconds) * time.Second
	}
	// No zone is a whole day off UTC, so clocks change at most once between these two moments.
	before, after := ahead(utc.Add(-24*time.Hour)), ahead(utc.Add(24*time.Hour))
	first, second := utc.Add(-before), utc.Add(-after)
	if ahead(first) == before {
		return first.UnixNano()
	}
	// The clocks have changed before that. If they skipped midnight, the day starts with the
	// change, which lies between first and second.
	skipped := sort.Search(int(first.Sub(second)/time.Second), func(i int) bool {
		return ahead(second.Add(time.Duration(i)*time.Second)) == after
	})
	return second.Add(time.Duration(skipped) * time.Second).UnixNano()
}
