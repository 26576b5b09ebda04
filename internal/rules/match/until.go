package match

import (
	"iter"
	"slices"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Nothing is removed or compiled when an override ends, because a check would have to wait for that. A Table only
// knows which time has passed, and everything that reads overrides skips those that have ended by then.

// Period is the time in which a Table applies.
type Period struct {
	passed time.Time // the Table ignores the overrides that have ended at this time
	next   time.Time // when the next override ends; zero if none does
}

// IsOver reports whether another override or raise has ended at the given time.
func (p Period) IsOver(now time.Time) bool { return hasEnded(p.next, now) }

// Covers reports whether the Table ignores exactly the overrides that have ended at the given time.
func (p Period) Covers(now time.Time) bool { return !p.IsAfter(now) && !p.IsOver(now) }

// IsAfter reports whether the period begins after the given time.
func (p Period) IsAfter(now time.Time) bool { return now.Before(p.passed) }

// periodAround returns the period between two ends of overrides or raises that has the given time.
func (s *Table) periodAround(now time.Time) Period {
	passed, next := s.raises.Ends().Around(now)
	return s.index.terms.around(now).within(Period{passed: passed, next: next})
}

// within returns the part of a period that is also in another period.
func (p Period) within(other Period) Period {
	if other.passed.After(p.passed) {
		p.passed = other.passed
	}
	if !other.next.IsZero() && (p.next.IsZero() || other.next.Before(p.next)) {
		p.next = other.next
	}
	return p
}

// Period returns the time in which the Table applies.
func (s *Table) Period() Period { return s.period }

// SetTime makes the Table ignore the overrides and raises that have ended at the given time.
func (ed Editor) SetTime(now time.Time) { ed.period = ed.periodAround(now) }

// HasTemporaryOverrides reports whether the Table's period has an end.
func (s *Table) HasTemporaryOverrides() bool { return !s.period.next.IsZero() }

// hasEnded reports whether now has reached an end. The zero end is never reached.
func hasEnded(end, now time.Time) bool { return !end.IsZero() && !now.Before(end) }

// afterEachEnd returns the terms that apply after each end of an override, the earliest first.
func (t *terms) afterEachEnd() (later []*terms) {
	var ends []time.Time
	for i := range t.overrides {
		if end := t.overrides[i].Until; !end.IsZero() {
			ends = append(ends, end)
		}
	}
	slices.SortFunc(ends, time.Time.Compare)
	for _, end := range slices.CompactFunc(ends, time.Time.Equal) {
		later = append(later, &terms{ofAccount: t.ofAccount, billingDay: t.billingDay, overrides: t.overrides, passed: end})
	}
	return later
}

// at returns the terms that ignore the overrides that have ended at the given time.
func (t *terms) at(now time.Time) *terms {
	if len(t.later) == 0 {
		return t
	}
	ended := sort.Search(len(t.later), func(i int) bool { return now.Before(t.later[i].passed) })
	if ended == 0 {
		return t
	}
	return t.later[ended-1]
}

// activeOverrides yields the overrides that have not ended.
func (t *terms) activeOverrides(yield func(*schema.Override) bool) {
	for i := range t.overrides {
		o := &t.overrides[i]
		if !hasEnded(o.Until, t.passed) && !yield(o) {
			return
		}
	}
}

// CustomersWithEndedOverrides yields the clients and accounts that have an override which has ended at the given time, in no
// particular order. If there are any, it visits every customer.
func (s *Table) CustomersWithEndedOverrides(now time.Time) iter.Seq[schema.EntityName] {
	isEnded := func(o schema.Override) bool { return hasEnded(o.Until, now) }
	return func(yield func(schema.EntityName) bool) {
		if s.index.terms.around(now).passed.IsZero() {
			return
		}
		for name, e := range s.dir.allCustomers {
			if e.hasTerms && slices.ContainsFunc(e.terms.overrides, isEnded) && !yield(name) {
				return
			}
		}
	}
}
