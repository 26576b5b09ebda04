package algorithm

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// MaxBillingDay is the largest BillingDay of a [limit.Spec].
const MaxBillingDay = 31

func checkBillingDay(s limit.Spec) *limit.SpecError {
	switch {
	case s.BillingDay > MaxBillingDay:
		return &limit.SpecError{Field: "billing_day", Problem: fmt.Sprintf("is %d; it must be a day of the month, from 1 to %d", s.BillingDay, MaxBillingDay)}
	case s.BillingDay != 0 && s.Calendar != limit.CalendarMonth:
		return &limit.SpecError{Field: "billing_day", Problem: "needs a fixed_window with window: month"}
	}
	return nil
}

// billingMonthAt returns the month that contains now and starts on the given day, or on the last day
// of a month that is too short. Times are in Unix nanoseconds.
func billingMonthAt(now int64, day int, zone *time.Location) (start, end int64) {
	year, month, _ := time.Unix(0, now).In(zone).Date()
	startIn := func(m time.Month) int64 {
		lastDay := time.Date(year, m+1, 0, 0, 0, 0, 0, time.UTC).Day()
		return midnight(year, m, min(day, lastDay), zone)
	}
	for end = startIn(month - 1); end <= now; month++ {
		start = end
		end = startIn(month)
	}
	return start, end
}

// A month that has usage keeps its end when the billing day changes, and the new day applies from then on. An owner
// learns of the change only with the counter's next request, and cannot tell when it was made. If the usage moved into
// another month at that point, the time of the renewal would depend on when somebody happened to ask.
//
// So a state can have a month that starts on another day than the months of its rule.

const halfDay = int64(12 * time.Hour)

// isOtherDay reports whether two ends of months are further apart than clocks and delays can explain.
func isOtherDay(a, b int64) bool { return max(a-b, b-a) >= halfDay }

// mergeMonths merges two used states. Months that both run now count as one, even if they started on different days.
func (f *fixedWindow) mergeMonths(x, y State, now int64) State {
	switch order := f.monthPhase(x, now) - f.monthPhase(y, now); {
	case order < 0:
		return y
	case order > 0:
		return x
	}
	return State{A: max(x.A, y.A), B: max(x.B, y.B), C: max(x.C, y.C)}
}

// The phases of a month, in their order. A copy that was delayed, or that comes from a node with another clock, can
// have a month that is over or has not begun.
const (
	pastMonth = iota
	runningMonth
	comingMonth
)

func (f *fixedWindow) monthPhase(s State, now int64) int {
	if s.A > now {
		return comingMonth
	}
	if s.B-now > 2*halfDay { // saves the calendar
		return runningMonth
	}
	if f.nearestMidnight(s.B)-now > maxClockLag {
		return runningMonth
	}
	return pastMonth
}

func (f *fixedWindow) nearestMidnight(at int64) int64 {
	start, _ := calendarWindowAt(limit.CalendarDay, at+halfDay, f.zone)
	return start
}
