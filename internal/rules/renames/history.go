package renames

import (
	"bytes"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A counter keeps the total of a period until the next period ends. So the export of the totals has to know
// which names were charged together, long after checks have stopped charging the former name.

// twoLongestPeriods is for how long a counter can have a total after its last charge.
const twoLongestPeriods = 2 * 367 * 24 * time.Hour

// KeptUntil returns when the last total that was charged under both names is gone.
func (f Former) KeptUntil() time.Time { return f.Until.Add(twoLongestPeriods) }

func (f Former) hasNamesOf(other Former) bool {
	return bytes.Equal(f.From, other.From) && bytes.Equal(f.To, other.To)
}

// overlaps reports whether a node may have charged both names between two times.
func (f Former) overlaps(start, end time.Time) bool {
	return f.Since.Before(end.Add(spreadTime)) && start.Before(f.Until.Add(spreadTime))
}

// WithHistory is like [Renames.With] for lists that may also have names that have ended by now. Only
// [Renames.History] reads those.
func (s Renames) WithHistory(changes map[schema.EntityName][]Former, now time.Time) Table {
	running := map[schema.EntityName][]Former{}
	for name, list := range changes {
		running[name] = slices.DeleteFunc(slices.Clone(list), func(f Former) bool { return !now.Before(f.Until) })
	}
	next := s.With(running)
	edit := new(cowmap.Edit)
	for name, list := range changes {
		cowmap.PutIf(len(list) > 0, &next.history, edit, name, list)
	}
	return next
}

// withHistory adds those of an entity's earlier former names that its new list does not continue. They end now, if
// they have not ended before.
func withHistory(list, history []Former, now time.Time) []Former {
	running := slices.Clip(list)
	for _, f := range history {
		if f.Until.After(now) {
			if slices.ContainsFunc(running, f.hasNamesOf) {
				continue
			}
			f.Until = now.Truncate(time.Second).UTC()
		}
		list = append(list, f)
	}
	return list
}

// History says which names of counters have been charged together, and when.
type History struct {
	byStem map[string][]Former // each is under its From and under its To
}

// History returns all former names, including those that have ended.
func (s Renames) History() *History {
	r := &History{byStem: map[string][]Former{}}
	for name, list := range s.history.All() {
		if name.Kind != schema.TierEntity {
			r.add(list)
			continue
		}
		r.add(s.underTier(list, name.Name)) // a name that ended before the conversion has stayed as it was
		r.add(s.withSharedQuotas(list))
	}
	return r
}

func (r *History) add(list []Former) {
	for _, f := range list {
		if bytes.Equal(f.From, f.To) { // a quota has joined the `counter` that it once had
			continue
		}
		r.addUnder(string(f.From), f)
		r.addUnder(string(f.To), f)
	}
}

// addUnder joins equal renames whose times overlap, because the entries of many clients may have had the same edit.
func (r *History) addUnder(stem string, f Former) {
	list := r.byStem[stem]
	i := slices.IndexFunc(list, func(other Former) bool { return f.hasNamesOf(other) && f.overlaps(other.Since, other.Until) })
	if i < 0 {
		r.byStem[stem] = append(list, f)
		return
	}
	if f.Since.Before(list[i].Since) {
		list[i].Since = f.Since
	}
	if f.Until.After(list[i].Until) {
		list[i].Until = f.Until
	}
}

// Kinship says how the name of a counter was related to other names in one period.
type Kinship struct {
	// Stem is the name without its client and its values.
	Stem string
	// Family is the same for all stems that renames connect.
	Family string
	// IsRenamed reports that the family has other stems.
	IsRenamed bool
	// IsFormer reports that the counter was charged along with a name that has replaced it.
	IsFormer bool
	// Line is the same for former names that renames connect without a current name between them. Two lines have no
	// usage in common, except what a current name has too.
	Line string
}

// Kinship returns the Kinship of a counter in the period between two times.
func (r *History) Kinship(name counter.Name, start, end time.Time) Kinship {
	stem, _, _ := name.Split()
	isFormer := func(stem []byte) bool {
		return slices.ContainsFunc(r.byStem[string(stem)], func(f Former) bool {
			return bytes.Equal(f.From, stem) && f.overlaps(start, end)
		})
	}
	family := r.connected(stem, func(f Former) bool { return f.overlaps(start, end) })
	line := r.connected(stem, func(f Former) bool { return f.overlaps(start, end) && isFormer(f.To) })
	return Kinship{Stem: stem, Family: slices.Min(family), IsRenamed: len(family) > 1, IsFormer: isFormer([]byte(stem)), Line: slices.Min(line)}
}

// connected returns a stem and all others that the selected renames connect with it, in either direction.
func (r *History) connected(stem string, selects func(Former) bool) []string {
	stems := []string{stem}
	for i := 0; i < len(stems); i++ {
		for _, f := range r.byStem[stems[i]] {
			if selects(f) {
				stems = appendStem(appendStem(stems, f.From), f.To)
			}
		}
	}
	return stems
}

// RuleOfName returns the rule that a counter is named after, or "" if it is named after a `counter`.
func RuleOfName(name counter.Name) string {
	p, _ := name.Main().Parse()
	if p.IsShared() && !p.IsQuota() {
		return ""
	}
	return string(p.Rule)
}

// LaterNames returns the names that have replaced a counter's name since the given time, and those that have replaced
// them in turn. The direct successors come first.
func (r *History) LaterNames(name counter.Name, since time.Time) (names [][]byte) {
	stem, client, values := name.Split()
	stems := []string{stem}
	for i := 0; i < len(stems); i++ {
		for _, f := range r.byStem[stems[i]] {
			if string(f.From) == stems[i] && since.Before(f.Until.Add(spreadTime)) {
				stems = appendStem(stems, f.To)
			}
		}
	}
	for _, later := range stems[1:] {
		names = append(names, append(counter.AppendStem(nil, later, client), values...))
	}
	return names
}

func appendStem(stems []string, stem []byte) []string {
	if slices.Contains(stems, string(stem)) {
		return stems
	}
	return append(stems, string(stem))
}
