package owner

import "maps"

// A shrinkingMap gives memory back as it loses entries, which a plain map never does. The zero value is empty.
type shrinkingMap[K comparable, V any] struct {
	m    map[K]V // for reading, and for replacing an entry that exists
	most int     // the most entries that m has had
}

func (s *shrinkingMap[K, V]) set(key K, value V) {
	if s.m == nil {
		s.m = map[K]V{}
	}
	s.m[key] = value
	s.most = max(s.most, len(s.m))
}

// delete removes an entry, and moves to a smaller map once half of the entries are gone. A loop over the old map may
// go on: it sees each remaining entry as before.
func (s *shrinkingMap[K, V]) delete(key K) {
	const small = 64
	delete(s.m, key)
	if s.most < small || len(s.m) > s.most/2 {
		return
	}
	smaller := make(map[K]V, len(s.m))
	maps.Copy(smaller, s.m)
	s.m, s.most = smaller, len(smaller)
}

func (s *shrinkingMap[K, V]) clear() { *s = shrinkingMap[K, V]{} }
