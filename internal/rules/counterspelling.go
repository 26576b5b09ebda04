package rules

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/counter"
)

// Spell gives the winners of a request with this key the names that the cluster stores; see package countername.
func (m *Matches) Spell(key string, spelling countername.Spelling) {
	for i := range m.Winners {
		m.Winners[i].Counter = m.spelled(m.Winners[i].Counter, key, spelling)
	}
}

// spelled returns a counter's name with the request's key in the given spelling.
func (m *Matches) spelled(counter []byte, key string, spelling countername.Spelling) []byte {
	start := len(m.counterNames)
	names, hasKey := countername.AppendForKey(m.counterNames, counter, key, spelling, m.hashed)
	if !hasKey {
		return counter
	}
	m.counterNames = names
	return slices.Clip(names[start:])
}
