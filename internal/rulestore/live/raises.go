package live

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A raise is a record, so the configured rules never change it. Its tombstone is dropped like that of a block; see
// forget.go.

func isRaise(name rules.EntityName) bool { return name.Kind == rules.RaiseEntity }

// PutRaise writes a raise, and returns the one that it replaces. An ended raise counts as absent. The error is a
// *[rules.Error], ErrPrecondition, ErrFull, ErrNoRules, or that of the file.
func (r *Rules) PutRaise(raise rules.Raise, p Precondition, now time.Time) (was, is Entry, err error) {
	name, body := raise.Entity()
	return r.writeRaise(name, body, p, now)
}

// DeleteRaise ends a raise, and returns it. The error is ErrNotFound, ErrPrecondition, ErrNoRules, or that of the file.
func (r *Rules) DeleteRaise(name rules.EntityName, p Precondition, now time.Time) (was Entry, err error) {
	was, _, err = r.writeRaise(name, nil, p, now)
	return was, err
}

func (r *Rules) writeRaise(name rules.EntityName, body []byte, p Precondition, now time.Time) (was, is Entry, err error) {
	if r.provisional.Load() != nil {
		return Entry{}, Entry{}, ErrNoRules
	}
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	was = s.activeRaise(name, now)
	if body == nil && was.Body == nil {
		return Entry{}, Entry{}, ErrNotFound
	}
	if err := p.check(was); err != nil {
		return Entry{}, Entry{}, err
	}
	is, err = s.writeEntity(name, map[rules.EntityName][]byte{name: body}, p.DryRun)
	if err != nil {
		return Entry{}, Entry{}, err
	}
	return was, is, nil
}

// Raise returns a raise and its entity tag. It returns false if there is none, or if it has ended.
func (r *Rules) Raise(name rules.EntityName, now time.Time) (raise rules.Raise, etag string, ok bool) {
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.activeRaise(name, now)
	if e.Body == nil {
		return rules.Raise{}, "", false
	}
	raise, _ = s.Rules().Raises().Get(name.Name)
	return raise, e.ETag(), true
}

// activeRaise returns the entry of a raise that has not ended, or else the zero Entry. s.mu is held.
func (s *Store) activeRaise(name rules.EntityName, now time.Time) Entry {
	if raise, exists := s.Rules().Raises().Get(name.Name); !exists || raise.Expired(now) {
		return Entry{}
	}
	return s.entries.Get(name).Entry
}

// withRaises returns set with the store's raises after the changed entries. s.mu is held.
func (s *Store) withRaises(set *rules.Set, changed []Entry) *rules.Set {
	set = set.WithRaisesOf(s.Rules())
	bodies := map[rules.EntityName][]byte{}
	for _, e := range changed {
		if isRaise(e.Name) {
			bodies[e.Name] = e.Body
		}
	}
	if len(bodies) == 0 {
		return set
	}
	return set.WithRaises(bodies)
}

// checkRaises refuses more than [rules.MaxRaises] raises. s.mu is held.
func (s *Store) checkRaises(changes map[rules.EntityName][]byte, now time.Time) error {
	added := 0
	for name, body := range changes {
		if isRaise(name) && body != nil && s.activeRaise(name, now).Body == nil {
			added++
		}
	}
	if added == 0 {
		return nil
	}
	if total := s.Rules().Raises().Ends().Remaining(now).Count + added; total > rules.MaxRaises {
		return schema.Refusal(string(rules.RaiseEntity), "", "there would be %d raises; at most %d are allowed, so end some, or move those customers to a tier", total, rules.MaxRaises)
	}
	return nil
}

// endedRaises returns the writes that delete the raises that have ended. s.mu is held.
func (s *Store) endedRaises(now time.Time) (writes []Entry) {
	for name, raise := range s.Rules().Raises().All() {
		if raise.Expired(now) {
			writes = append(writes, successor(s.entries.Get(name).Entry, nil, now))
		}
	}
	return writes
}
