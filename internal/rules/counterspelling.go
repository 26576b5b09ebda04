package rules

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/limit"
)

// Spell gives the winners of a request with this key the names that a cluster in the given phase stores; see package
// countername. Until the cluster has converted its counters, it adds each legacy name as a former name.
func (m *Matches) Spell(phase countername.Phase, key string, spelling countername.Spelling) {
	if phase == countername.Mixed {
		spelling = countername.Hidden
	}
	for i := range len(m.Winners) {
		w := &m.Winners[i]
		if phase == countername.Converted {
			w.Counter = m.spelled(w.Counter, key, spelling)
			continue
		}
		legacy := m.legacy(w)
		if phase == countername.LegacyOnly || len(m.Winners) >= limit.MaxLimits {
			w.Counter = legacy
			continue
		}
		w.Counter = m.spelled(w.Counter, key, spelling)
		if !bytes.Equal(w.Counter, legacy) && !keyname.IsHidden(key) { // that legacy name is the hidden name of another client
			former := *w
			former.Counter, former.Hashed, former.Former = legacy, true, true
			m.Winners = append(m.Winners, former)
		}
	}
	if phase != countername.Converted {
		m.dropRepeatedNames()
	}
}

// dropRepeatedNames removes the former names that an earlier winner has too. A quota has the same legacy name before and
// after a change of its window.
func (m *Matches) dropRepeatedNames() {
	kept := m.Winners[:0]
	for _, w := range m.Winners {
		if !w.Former || indexOfCounter(kept, w.Counter) < 0 {
			kept = append(kept, w)
		}
	}
	m.Winners = kept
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

// legacy returns the legacy name of a winner's counter.
func (m *Matches) legacy(w *Winner) []byte {
	start := len(m.counterNames)
	if w.isJoined {
		m.counterNames = countername.AppendWithTier(m.counterNames, w.Counter, w.Rule.Tier)
		return slices.Clip(m.counterNames[start:])
	}
	names, differs := countername.AppendLegacy(m.counterNames, w.Counter, w.Rule.Tier)
	if !differs {
		return w.Counter
	}
	m.counterNames = names
	return slices.Clip(names[start:])
}
