package descriptor

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
)

// A Hasher replaces a value, which may be an API key, with a hash.
type Hasher interface{ Hash(value string) string }

// Hashed returns the pair with a hash in place of its value. A nil Hasher hides only a credential.
func (p Pair) Hashed(h Hasher) Pair {
	switch {
	case p.Value == "":
	case h != nil:
		p.Value = h.Hash(p.Value)
	case p.IsCredential() && !keyname.IsHidden(p.Value):
		p.Value = keyname.Hide(p.Value)
	}
	return p
}

// Stored returns an entry's pair as a cluster stores it: with a hidden name if it spells out a credential.
func (p Pair) Stored() Pair {
	if p.IsPattern() {
		return p
	}
	return p.Hashed(nil)
}

// HashedName is like Name, with hashes in place of the values. A nil Hasher hides only credentials.
func (e *Entry) HashedName(h Hasher) string {
	levels := each.Map(e.trail, func(above *Entry) string { return above.Hashed(h).joined("_") })
	return strings.Join(levels, ".")
}

// HashedRuleName returns the name of one of the domain's rules with hashes in place of the values. A name that
// the domain does not have, such as that of a limit that was just removed, is hashed as a whole. d may be nil.
// A nil Hasher hides only credentials.
func (d *Domain) HashedRuleName(name string, h Hasher) string {
	if name == OverrideName {
		return name
	}
	if d != nil && d.byName()[name] != nil {
		return d.byName()[name].HashedName(h)
	}
	return Pair{Key: name, Value: name}.Hashed(h).Value
}

// indexNames returns the entries that have a limit, by name.
func (d *Domain) indexNames() map[string]*Entry {
	index := map[string]*Entry{}
	for e := range d.Entries() {
		if e.Limit != nil {
			index[e.name] = e
		}
	}
	return index
}

// HasFixedName reports whether the metric name is always the entry's name, regardless of the request's
// values.
func (s *Status) HasFixedName() bool {
	e := s.Entry
	return e != nil && !e.DetailedMetric && !slices.ContainsFunc(e.trail, func(e *Entry) bool { return e.ValueToMetric })
}

// MetricNameFunc returns the metric name of the limit for the descriptor with these pairs, each of which it passes
// through rewrite. The number of such names is unbounded, unless the status has a fixed name.
func (s *Status) MetricNameFunc(pairs []Pair, rewrite func(Pair) Pair) string {
	e := s.Entry
	levels := make([]string, len(pairs))
	for i, p := range pairs {
		if e != nil && (e.trail[i].ShareThreshold || !e.DetailedMetric && !e.trail[i].ValueToMetric) {
			p = e.trail[i].Pair
		}
		levels[i] = rewrite(p).joined("_")
	}
	return strings.Join(levels, ".")
}
