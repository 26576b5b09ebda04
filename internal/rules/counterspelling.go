package rules

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/limit"
)

// Spell gives the winners of a request with this key the names that a cluster in the given phase stores; see package
// countername. Until the cluster has converted its counters, it adds each legacy name as a former name.
func (m *Matches) Spell(phase countername.Phase, key string, spelling countername.Spelling) {
	if phase == countername.LegacyOnly {
		return
	}
	if phase == countername.Mixed {
		spelling = countername.Hidden
	}
	for i := range len(m.Winners) {
		w := &m.Winners[i]
		if phase.CountsLegacy() && len(m.Winners) >= limit.MaxLimits {
			continue
		}
		start := len(m.counterNames)
		names, ok := countername.AppendForKey(m.counterNames, w.Counter, key, spelling, m.hashed)
		if !ok {
			continue
		}
		m.counterNames = names
		legacy := w.Counter
		w.Counter = slices.Clip(names[start:])
		if phase.CountsLegacy() && !keyname.IsHidden(key) { // that legacy name is the hidden name of another client
			former := *w
			former.Counter, former.Hashed, former.Former = legacy, true, true
			m.Winners = append(m.Winners, former)
		}
	}
}
