package rules

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// Other regions name a counter and the ID of a rule. The counter's name has the client, and so leads to
// the client's version of a tier's global rule.

// versionFor returns the version of a tier's rule for the client whose counter this is.
func (s *Set) versionFor(name counter.Name, base *algorithm.Rule, idsByHash map[string]string) *algorithm.Rule {
	t := s.termsOfCounter(name, idsByHash)
	if t == nil || base.Tier == "" {
		return base
	}
	return s.versionOf(t, base)
}

// globalVersionOf returns the version of a global rule that has this ID, for the client whose counter this
// is, or nil. rule is the rule or the `counter` that the counter is named after.
func (s *Set) globalVersionOf(name counter.Name, rule string, id algorithm.RuleID, idsByHash map[string]string) *algorithm.Rule {
	t := s.termsOfCounter(name, idsByHash)
	if t == nil {
		return nil
	}
	for _, tier := range s.tiers {
		for i, r := range tier.rules {
			if tier.limits[i].Scope != limit.ScopeGlobal || r.name != rule && r.counterName() != rule {
				continue
			}
			if version := s.versionOf(t, &tier.limits[i]); version.ID() == id {
				return version
			}
		}
	}
	return nil
}

// termsOfCounter returns the terms of the client or account that a counter counts, or nil.
func (s *Set) termsOfCounter(name counter.Name, idsByHash map[string]string) *terms {
	if !s.HasOverrides() {
		return nil
	}
	e := s.entryOfCounter(name, idsByHash)
	if !e.exists() {
		return nil
	}
	return e.terms
}

// clientNamed returns the entry of a client as a counter names it.
func (s *Set) clientNamed(name string, idsByHash map[string]string) entity {
	entry := s.clientEntry(&limit.Request{Key: name}, nil)
	if entry == "" {
		entry = idsByHash[name]
	}
	return s.clients.get(entry)
}
