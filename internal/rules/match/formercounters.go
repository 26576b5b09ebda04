package match

import (
	"bytes"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Renames returns the former names of the Table's counters.
func (s *Table) Renames() renames.Renames { return renames.Renames{Table: &s.former, Tiers: &s.tiers} }

// FormerCountersAfter is [renames.Table.After] for a tier or client, once next replaces s.
func (s *Table) FormerCountersAfter(name schema.EntityName, next *Table, now time.Time) (list []renames.Former, changed bool) {
	was, is := s.get(name), next.get(name)
	if !s.sharing && !next.sharing || !was.exists() || !is.exists() {
		return nil, false
	}
	var edits []renames.Edit
	for i, r := range is.rules {
		k := slices.IndexFunc(was.rules, func(old *rule) bool { return old.rulePart == r.rulePart })
		if k >= 0 && !r.unlimited {
			edits = append(edits, renames.Edit{From: was.stemOf(was.rules[k]), To: is.stemOf(r), Before: &was.limits[k], After: &is.limits[i]})
		}
	}
	return s.former.After(name, edits, now, func(e renames.Edit) time.Duration {
		return max(s.longestLifetime(e.Before), next.longestLifetime(e.After))
	})
}

// longestLifetime returns how long a charge or a block can affect the verdicts of a rule, including the
// versions that overrides make of it. It visits every client if any has overrides.
func (s *Table) longestLifetime(r *algorithm.Rule) time.Duration {
	longest := renames.Lifetime(r)
	if block := r.Block(); block != nil {
		longest = max(longest, block.Window)
	}
	if r.Tier == "" || !s.HasOverrides() {
		return longest
	}
	for _, e := range s.dir.allCustomers {
		if e.hasTerms && e.terms.overrideOf(r.Name) != nil {
			longest = max(longest, renames.Lifetime(s.tiers.versionOf(e.terms, r)))
		}
	}
	return longest
}

// addFormerCounters adds the winners under their former names, up to the most limits that one request
// may have. The names of the client and of its tier come first.
func (q *search) addFormerCounters(s *Table, c *customer.Customer) {
	current := len(q.m.Winners)
	if s.former.AnyOfClients() {
		q.addFormer(current, s.former.Of(schema.EntityName{Kind: schema.ClientEntity, Name: s.dir.entryName(c)}))
	}
	if len(s.former.OfTiers()) == 0 {
		return
	}
	for i := range current {
		q.addFormer(current, s.former.Of(schema.EntityName{Kind: schema.TierEntity, Name: q.m.Winners[i].Rule.Tier}))
	}
	q.addFormer(current, s.former.OfTiers())
}

// addFormer adds the former names that the list has for the first n winners.
func (q *search) addFormer(n int, list []renames.Former) {
	m := q.m
	for i := range list {
		for k := 0; k < n && len(m.Winners) < limit.MaxLimits; k++ {
			start := len(m.counterNames)
			m.counterNames = appendStem(q, m.counterNames, list[i].To)
			values, found := bytes.CutPrefix(m.Winners[k].Counter, m.counterNames[start:])
			m.counterNames = m.counterNames[:start]
			if !found {
				continue
			}
			name := m.keep(append(appendStem(q, m.counterNames, list[i].From), values...))
			if indexOfCounter(m.Winners, name) < 0 {
				m.Winners = append(m.Winners, Winner{Rule: m.Winners[k].Rule, Counter: name, Hashed: true, Former: true, Weight: m.Winners[k].Weight, ofAccount: m.Winners[k].ofAccount})
			}
		}
	}
}
