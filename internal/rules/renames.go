package rules

import (
	"bytes"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/cowmap"
	"github.com/ringlimit/ringlimit/internal/counter"
)

// A counter keeps the total of a period until the next period ends. So the export of the totals has to know
// which names were charged together, long after checks have stopped charging the former name.

// twoLongestPeriods is for how long a counter can have a total after its last charge.
const twoLongestPeriods = 2 * 367 * 24 * time.Hour

// KeptUntil returns when the last total that was charged under both names is gone.
func (f FormerCounter) KeptUntil() time.Time { return f.Until.Add(twoLongestPeriods) }

func (f FormerCounter) hasNamesOf(other FormerCounter) bool {
	return bytes.Equal(f.From, other.From) && bytes.Equal(f.To, other.To)
}

// overlaps reports whether a node may have charged both names between two times.
func (f FormerCounter) overlaps(start, end time.Time) bool {
	return f.Since.Before(end.Add(spreadTime)) && start.Before(f.Until.Add(spreadTime))
}

// WithCounterHistory is like [Set.WithFormerCounters] for lists that may also have FormerCounters that have ended by
// now. Only [Set.Renames] reads those.
func (s *Set) WithCounterHistory(changes map[EntityName][]FormerCounter, now time.Time) *Set {
	running := map[EntityName][]FormerCounter{}
	for name, list := range changes {
		running[name] = slices.DeleteFunc(slices.Clone(list), func(f FormerCounter) bool { return !now.Before(f.Until) })
	}
	next := s.WithFormerCounters(running)
	for name, list := range changes {
		if len(list) == 0 {
			cowmap.Delete(&next.former.history, next.edit, name)
		} else {
			cowmap.Put(&next.former.history, next.edit, name, list)
		}
	}
	return next
}

// withHistory adds those of an entity's earlier FormerCounters that its new list does not continue. They end now, if
// they have not ended before.
func withHistory(list, history []FormerCounter, now time.Time) []FormerCounter {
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

// Renames says which names of counters have been charged together, and when.
type Renames struct {
	byPrefix map[string][]FormerCounter // each is under its From and under its To
}

// Renames returns the Set's FormerCounters, including those that have ended.
func (s *Set) Renames() *Renames {
	r := &Renames{byPrefix: map[string][]FormerCounter{}}
	for name, list := range s.former.history.All() {
		if name.Kind != TierEntity {
			r.add(list)
			continue
		}
		r.add(s.underTier(list, name.Name)) // a name that ended before the conversion has stayed as it was
		r.add(s.withSharedQuotas(list))
	}
	return r
}

func (r *Renames) add(list []FormerCounter) {
	for _, f := range list {
		if bytes.Equal(f.From, f.To) { // a quota has joined the `counter` that it once had
			continue
		}
		r.addUnder(string(f.From), f)
		r.addUnder(string(f.To), f)
	}
}

// addUnder joins equal renames whose times overlap, because the entries of many clients may have had the same edit.
func (r *Renames) addUnder(prefix string, f FormerCounter) {
	list := r.byPrefix[prefix]
	i := slices.IndexFunc(list, func(other FormerCounter) bool { return f.hasNamesOf(other) && f.overlaps(other.Since, other.Until) })
	if i < 0 {
		r.byPrefix[prefix] = append(list, f)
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
	// Prefix is the name without its client and its values.
	Prefix string
	// Family is the same for all prefixes that renames connect.
	Family string
	// IsRenamed reports that the family has other prefixes.
	IsRenamed bool
	// IsFormer reports that the counter was charged along with a name that has replaced it.
	IsFormer bool
	// Line is the same for former names that renames connect without a current name between them. Two lines have no
	// usage in common, except what a current name has too.
	Line string
}

// Kinship returns the Kinship of a counter in the period between two times.
func (r *Renames) Kinship(counter []byte, start, end time.Time) Kinship {
	prefix, _, _ := cutRenamed(counter)
	isFormer := func(prefix []byte) bool {
		return slices.ContainsFunc(r.byPrefix[string(prefix)], func(f FormerCounter) bool {
			return bytes.Equal(f.From, prefix) && f.overlaps(start, end)
		})
	}
	family := r.connected(prefix, func(f FormerCounter) bool { return f.overlaps(start, end) })
	line := r.connected(prefix, func(f FormerCounter) bool { return f.overlaps(start, end) && isFormer(f.To) })
	return Kinship{Prefix: prefix, Family: slices.Min(family), IsRenamed: len(family) > 1, IsFormer: isFormer([]byte(prefix)), Line: slices.Min(line)}
}

// connected returns a prefix and all others that the selected renames connect with it, in either direction.
func (r *Renames) connected(prefix string, selects func(FormerCounter) bool) []string {
	prefixes := []string{prefix}
	for i := 0; i < len(prefixes); i++ {
		for _, f := range r.byPrefix[prefixes[i]] {
			if selects(f) {
				prefixes = appendPrefix(appendPrefix(prefixes, f.From), f.To)
			}
		}
	}
	return prefixes
}

// RuleOfName returns the rule that a counter is named after, or "" if it is named after a `counter`.
func RuleOfName(counter []byte) string {
	parts, ok := cutCounter(counter)
	if !ok || isSharedPrefix(counter) && !countername.IsQuota(counter) {
		return ""
	}
	return parts.rule
}

// LaterNames returns the names that have replaced a counter's name since the given time, and those that have replaced
// them in turn. The direct successors come first.
func (r *Renames) LaterNames(counter []byte, since time.Time) (names [][]byte) {
	prefix, client, values := cutRenamed(counter)
	prefixes := []string{prefix}
	for i := 0; i < len(prefixes); i++ {
		for _, f := range r.byPrefix[prefixes[i]] {
			if string(f.From) == prefixes[i] && since.Before(f.Until.Add(spreadTime)) {
				prefixes = appendPrefix(prefixes, f.To)
			}
		}
	}
	for _, later := range prefixes[1:] {
		names = append(names, slices.Concat(prefixFor(client, []byte(later)), values))
	}
	return names
}

// cutRenamed splits the name of a counter. The prefix is as a FormerCounter has it.
func cutRenamed(counter []byte) (prefix, client string, values []byte) {
	parts, ok := cutCounter(counter)
	if !ok {
		return string(counter), "", nil
	}
	values = counter[len(parts.prefix):]
	if parts.of.Kind == ClientEntity {
		return ownPrefix + string(parts.nameParts), parts.of.Name, values
	}
	return string(parts.prefix), clientOfCounter(counter), values
}

func appendPrefix(prefixes []string, prefix []byte) []string {
	if slices.Contains(prefixes, string(prefix)) {
		return prefixes
	}
	return append(prefixes, string(prefix))
}
