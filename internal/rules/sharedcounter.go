package rules

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A rule with `counter: NAME` has sharedTier in place of its tier or client in the names of its
// counters, and NAME in place of its own name. No tier can have this name, because it is not printable.
const sharedTier = "\x00c"

// sharedCounter is the `counter` of a rule.
type sharedCounter struct {
	name   string
	prefix string // start of the counters' names, up to the values
}

// sharedCounterOf returns nil for a rule without `counter`.
func sharedCounterOf(d *schema.Rule) *sharedCounter {
	if d.Counter == "" {
		return nil
	}
	prefix := appendNameParts(appendPart(nil, sharedTier), d.Counter, d.Spec.Algorithm, "", d.By)
	return &sharedCounter{name: d.Counter, prefix: string(prefix)}
}

// counterName returns the rule's `counter`, or "".
func (r *rule) counterName() string {
	if r.shared == nil {
		return ""
	}
	return r.shared.name
}

// partnerOf returns another rule of the entity that has the same `counter` as r, or nil.
func (e entity) partnerOf(r *rule) *rule {
	if r.shared == nil {
		return nil
	}
	for _, other := range e.rules {
		if other != r && other.counterName() == r.shared.name {
			return other
		}
	}
	return nil
}

// shareCounters completes the limits of a request in a Set that has rules with `counter`, or had them
// until recently.
func (s *Set) shareCounters(q *search, hashed []byte) {
	q.m.chargeOnce()
	q.addFormerCounters(s, hashed)
}

// chargeOnce keeps only the lowest of several limits that have the same counter. They come from
// different entities, or from different readings of a path, so package schema cannot refuse them.
func (m *Matches) chargeOnce() {
	kept := m.Winners[:0]
	for _, w := range m.Winners {
		i := indexOfCounter(kept, w.Counter)
		if i < 0 {
			kept = append(kept, w)
			continue
		}
		weight := max(kept[i].Weight, w.Weight)
		if w.Rule.Capacity() < kept[i].Rule.Capacity() {
			kept[i] = w
		}
		kept[i].Weight = weight
	}
	m.Winners = kept
}

// indexOfCounter returns the index of the winner that has this counter, or -1.
func indexOfCounter(winners []Winner, counter []byte) int {
	if counter == nil {
		return -1
	}
	return slices.IndexFunc(winners, func(w Winner) bool { return bytes.Equal(w.Counter, counter) })
}

// sharedRules yields the entity's rules that have `counter`.
func (e entity) sharedRules(yield func(*sharedCounter, *algorithm.Rule) bool) {
	for i, r := range e.rules {
		if r.shared != nil && !yield(r.shared, &e.limits[i]) {
			return
		}
	}
}
