package match

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"unique"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// tiers holds the tiers of a Table. Its methods answer all questions that need no other part of the rules.
type tiers struct {
	byName      map[string]entity
	byHandle    map[unique.Handle[string]]entity // by entity.tier of their clients
	defaultTier entity                           // the zero entity if there is none
	names       []string                         // sorted
	known       string                           // for errors: says which tiers there are
}

// link derives the other fields from byName.
func (ts *tiers) link() {
	ts.defaultTier = ts.byName[DefaultTier]
	ts.byHandle = make(map[unique.Handle[string]]entity, len(ts.byName))
	for _, e := range ts.byName {
		ts.byHandle[e.tier] = e
	}
	ts.names = slices.Sorted(maps.Keys(ts.byName))
	ts.known = schema.KnownTiers(ts.names)
}

// SharedCounters returns the counters that a tier's rules share with others.
func (ts *tiers) SharedCounters(name string) []*counter.Shared {
	if tier := ts.byName[name]; tier.exists() {
		return tier.shared
	}
	return nil
}

func (ts *tiers) unknownTier(name string) error {
	return &limit.InputError{Field: "tier", Problem: fmt.Sprintf("%q is unknown; %s", schema.ClipName(name), cmp.Or(ts.known, schema.KnownTiers(nil)))}
}

// tiersFor yields the tiers whose rules may apply to a client of the tier: that tier, the default tier,
// and then the tiers that only a request can name. The second value is true for the first two.
func (ts *tiers) tiersFor(tier string) iter.Seq2[entity, bool] {
	return func(yield func(entity, bool) bool) {
		own := slices.Compact([]string{tier, DefaultTier})
		for _, name := range own {
			if e := ts.byName[name]; e.exists() && !yield(e, true) {
				return
			}
		}
		for _, name := range ts.names {
			if !slices.Contains(own, name) && !yield(ts.byName[name], false) {
				return
			}
		}
	}
}

// withDefault returns the tier and the default tier, as far as they exist and differ.
func (ts *tiers) withDefault(tier entity) (both []entity) {
	if tier.exists() {
		both = append(both, tier)
	}
	if ts.defaultTier.exists() && ts.defaultTier.origin != tier.origin {
		both = append(both, ts.defaultTier)
	}
	return both
}

// Tiers returns the sorted names of the tiers.
func (s *Table) Tiers() []string { return slices.Sorted(maps.Keys(s.tiers.byName)) }
