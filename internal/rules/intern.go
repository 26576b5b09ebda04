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

// use adds a user of a key, or removes one if change is -1, and returns the key's value. The first user brings the
// value, and the key goes with the last.
func use[K comparable, V any](s *shared[K, V], edit *cowmap.Edit, key K, value V, change int) V {
	c := s.Get(key)
	if c.users == 0 {
		c.value = value
	}
	c.users += change
	cowmap.PutIf(c.users > 0, &s.Map, edit, key, c)
	return c.value
}
