package rules

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/cowmap"
)

// endings keeps track of the overrides that have `until`.
type endings struct {
	entities cowmap.Map[EntityName, time.Time] // when the first override of a client or account ends
	next     time.Time                         // no override ends earlier; zero if none ends
	passed   time.Time                         // the Set ignores the overrides that have ended at this time
}

// laterSet caches the latest result of [Set.At].
type laterSet struct {
	mu  sync.Mutex // held while a result is made
	set atomic.Pointer[Set]
}

// HasTemporaryOverrides reports whether the result of [Set.At] can depend on the time.
func (s *Set) HasTemporaryOverrides() bool { return !s.endings.next.IsZero() }

// At returns the Set that applies at the given time, which ignores the overrides whose `until` has passed. A Set
// never looks at the time by itself. The entities keep their bodies, and counters keep their names.
//
// At is cheap unless another override has ended since the previous call.
func (s *Set) At(now time.Time) *Set {
	if !s.endings.isDue(now) {
		return s
	}
	if later := s.later.set.Load(); later != nil && later.endings.covers(now) {
		return later
	}
	s.later.mu.Lock()
	defer s.later.mu.Unlock()
	later := s.later.set.Load()
	switch {
	case later == nil:
		later = s.endOverrides(now)
	case now.Before(later.endings.passed):
		return s.endOverrides(now)
	case later.endings.isDue(now):
		later = later.endOverrides(now)
	}
	s.later.set.Store(later)
	return later
}

func (e *endings) isDue(now time.Time) bool { return !e.next.IsZero() && !now.Before(e.next) }

// covers reports whether the Set ignores exactly the overrides that have ended at the given time.
func (e *endings) covers(now time.Time) bool { return !now.Before(e.passed) && !e.isDue(now) }

func (e *endings) expect(end time.Time) {
	if e.next.IsZero() || end.Before(e.next) {
		e.next = end
	}
}

// endOverrides returns a copy of the Set without the overrides that have ended.
func (s *Set) endOverrides(now time.Time) *Set {
	next := s.clone()
	next.endings.next = time.Time{}
	var due []EntityName
	for name, end := range s.endings.entities.All() {
		if now.Before(end) {
			next.endings.expect(end)
			continue
		}
		due = append(due, name)
		for _, o := range s.get(name).terms.overrides {
			if o.hasEnded(now) && o.Until.After(next.endings.passed) {
				next.endings.passed = o.Until
			}
		}
	}
	// Clients with equal bodies share an entity, which must be gone before the first of them gets a new one.
	for _, name := range due {
		next.remove(name)
	}
	for _, name := range due {
		next.put(name, s.get(name))
	}
	next.link()
	return next
}

func (o *override) hasEnded(now time.Time) bool { return !o.Until.IsZero() && !now.Before(o.Until) }

// withoutEnded returns the entity without the overrides that have ended at the given time. Its body stays.
func (e entity) withoutEnded(now time.Time) entity {
	ended := func(o override) bool { return o.hasEnded(now) }
	if !e.hasTerms || !slices.ContainsFunc(e.terms.overrides, ended) {
		return e
	}
	changed := *e.origin
	changed.terms = &terms{
		ofAccount:  e.terms.ofAccount,
		billingDay: e.terms.billingDay,
		overrides:  slices.DeleteFunc(slices.Clone(e.terms.overrides), ended),
	}
	e.origin = &changed
	return e
}

// add notes when the first override of an entity ends.
func (e *endings) add(edit *cowmap.Edit, name EntityName, of entity) {
	if !of.hasTerms {
		return
	}
	var first time.Time
	for _, o := range of.terms.overrides {
		if !o.Until.IsZero() && (first.IsZero() || o.Until.Before(first)) {
			first = o.Until
		}
	}
	if !first.IsZero() {
		cowmap.Put(&e.entities, edit, name, first)
		e.expect(first)
	}
}

func (e *endings) remove(edit *cowmap.Edit, name EntityName) {
	if e.entities.Find(name) == nil {
		return
	}
	cowmap.Delete(&e.entities, edit, name)
	if e.entities.Len() == 0 {
		e.next = time.Time{}
	}
}
