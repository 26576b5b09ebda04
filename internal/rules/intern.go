package rules

import (
	"github.com/ringlimit/ringlimit/internal/base/cowmap"
)

// shared holds one value for each key, for as long as the key has users.
type shared[K comparable, V any] struct {
	cowmap.Map[K, counted[V]]
}

type counted[V any] struct {
	value V
	users int
}

// acquire adds a user, and returns the key's value. The first user brings the value.
func acquire[K comparable, V any](s *shared[K, V], edit *cowmap.Edit, key K, value V) V {
	c := s.Get(key)
	if c.users == 0 {
		c = counted[V]{value: value}
	}
	c.users++
	cowmap.Put(&s.Map, edit, key, c)
	return c.value
}

// release removes a user. The key goes with the last user.
func release[K comparable, V any](s *shared[K, V], edit *cowmap.Edit, key K) {
	c := s.Get(key)
	c.users--
	if c.users > 0 {
		cowmap.Put(&s.Map, edit, key, c)
	} else {
		cowmap.Delete(&s.Map, edit, key)
	}
}

// planTable keeps one copy of equal plans, so that the plans of many clients with limits of their own fit
// into the CPU's caches.
type planTable struct {
	byKey shared[string, *plan]
}

// acquire returns the shared plan that equals p.
func (t *planTable) acquire(edit *cowmap.Edit, p *plan) *plan {
	return acquire(&t.byKey, edit, string(p.key()), p)
}

// release undoes acquire.
func (t *planTable) release(edit *cowmap.Edit, p *plan) { release(&t.byKey, edit, string(p.key())) }
