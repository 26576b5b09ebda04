package rules

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/limit"
)

// A rule with `counter: NAME` has sharedTier in place of its tier or client in the names of its
// counters, and NAME in place of its own name. No tier can have this name, because it is not printable.
const sharedTier = "\x00c"

// sharedCounter is the `counter` of a rule.
type sharedCounter struct {
	name   string
	prefix string // start of the counters' names, up to the values
}

func (d *ruleDraft) setCounter(field string, n *document.Value) {
	name, ok := d.reader.name(n, document.Join(d.path, field), "monthly")
	if problem := nameProblem(name); ok && problem != "" {
		d.refuse(field, "%s", problem)
	}
	d.counter = name
}

// sharedCounter returns nil for a rule without `counter`.
func (d *ruleDraft) sharedCounter() *sharedCounter {
	if d.counter == "" {
		return nil
	}
	prefix := appendNameParts(appendPart(nil, sharedTier), d.counter, d.spec.Algorithm, d.by)
	return &sharedCounter{name: d.counter, prefix: string(prefix)}
}

// counterName returns the rule's `counter`, or "".
func (r *rule) counterName() string {
	if r.shared == nil {
		return ""
	}
	return r.shared.name
}

// checkCounters refuses rules of one tier or client that cannot share their counter.
func (ed *entityDraft) checkCounters() {
	earlier := map[string][]*ruleDraft{}
	for _, d := range ed.rules {
		if d.counter == "" {
			continue
		}
		if d.shadow {
			d.refuse("counter", "cannot be used with shadow: true, because a dry run would use up a real quota; remove one of them")
			continue
		}
		for _, other := range earlier[d.counter] {
			if problem := d.sharingProblem(other); problem != "" {
				d.refuse("counter", "%q is also the counter of the rule %q, %s", d.counter, other.name, problem)
				break
			}
		}
		earlier[d.counter] = append(earlier[d.counter], d)
	}
}

// sharingProblem says why two rules of one tier or client cannot have the same counter, or returns "".
func (d *ruleDraft) sharingProblem(other *ruleDraft) string {
	a, b := d.spec, other.spec
	switch {
	case a.Algorithm != b.Algorithm || !slices.Equal(d.by, other.by):
		return "which has another algorithm or by; make them equal, or use another counter name"
	case !sameWindows(d.rule, other.rule) || a.Scope != b.Scope:
		return "which has another window, timezone, starts or scope; make them equal, or use another counter name"
	case d.always || other.always:
		return "and with always: true both could apply to one request; remove always, or use another counter name"
	case d.pattern == other.pattern && d.priority == other.priority:
		return "and both apply to the same requests; remove one of the rules, or use another counter name"
	}
	return ""
}

// sameWindows reports whether the windows of two rules have the same length and start in the same way.
func sameWindows(a, b *limit.Rule) bool {
	return a.Window == b.Window && a.Calendar == b.Calendar && a.Timezone == b.Timezone && a.Starts == b.Starts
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
// different entities, or from different readings of a path, so checkCounters cannot refuse them.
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
func (e entity) sharedRules(yield func(*sharedCounter, *limit.Rule) bool) {
	for i, r := range e.rules {
		if r.shared != nil && !yield(r.shared, &e.limits[i]) {
			return
		}
	}
}
