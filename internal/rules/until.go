package rules

import (
	"iter"
	"slices"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Nothing is removed or compiled when an override ends, because a check would have to wait for that. A Set only
// knows which time has passed, and everything that reads overrides skips those that have ended by then.

// endings is the period in which a Set applies.
type endings struct {
	passed time.Time // the Set ignores the overrides that have ended at this time
	next   time.Time // when the next override ends; zero if none does
}

func (e *endings) isDue(now time.Time) bool { return hasEnded(e.next, now) }

// covers reports whether the Set ignores exactly the overrides that have ended at the given time.
func (e *endings) covers(now time.Time) bool { return !now.Before(e.passed) && !e.isDue(now) }

// periodAround returns the period between two ends of overrides or raises that has the given time.
func (s *Set) periodAround(now time.Time) endings {
	passed, next := s.raises.Ends().Around(now)
	return s.index.terms.around(now).within(endings{passed: passed, next: next})
}

// within returns the part of a period that is also in another period.
func (e endings) within(other endings) endings {
	if other.passed.After(e.passed) {
		e.passed = other.passed
	}
	if !other.next.IsZero() && (e.next.IsZero() || other.next.Before(e.next)) {
		e.next = other.next
	}
	return e
}

// HasTemporaryOverrides reports whether the result of [Set.At] can depend on the time.
func (s *Set) HasTemporaryOverrides() bool { return !s.endings.next.IsZero() }

// At returns the Set that applies at the given time, which ignores the overrides and raises whose `until` has passed. A Set
// never looks at the time by itself. The entities keep their bodies, and counters keep their names.
//
// At never blocks, and its cost does not depend on how many overrides end. It allocates only if another override
// has ended since the previous call.
func (s *Set) At(now time.Time) *Set {
	if !s.endings.isDue(now) {
		return s
	}
	for {
		cached := s.later.Load()
		if cached != nil && cached.endings.covers(now) {
			return cached
		}
		next := s.edited(func(next *Set) { next.endings = s.periodAround(now) })
		isEarlier := cached != nil && now.Before(cached.endings.passed)
		if isEarlier || s.later.CompareAndSwap(cached, next) {
			return next
		}
	}
}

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
func (s *Set) CustomersWithEndedOverrides(now time.Time) iter.Seq[EntityName] {
	isEnded := func(o schema.Override) bool { return hasEnded(o.Until, now) }
	return func(yield func(EntityName) bool) {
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
