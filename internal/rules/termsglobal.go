package rules

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Other regions name a counter and the ID of a rule. The counter's name has the client, and so leads to
// the client's version of a tier's global rule.

// versionFor returns the version of a tier's rule for the client whose counter this is.
func (s *Set) versionFor(counter []byte, base *algorithm.Rule, idsByHash map[string]string) *algorithm.Rule {
	t := s.termsOfCounter(counter, idsByHash)
	if t == nil || base.Tier == "" {
		return base
	}
	return s.versionOf(t, base)
}

// globalVersionOf returns the version of a global rule that has this ID, for the client whose counter this
// is, or nil. name is the rule or the `counter` that the counter is named after.
func (s *Set) globalVersionOf(counter []byte, name string, id algorithm.RuleID, idsByHash map[string]string) *algorithm.Rule {
	t := s.termsOfCounter(counter, idsByHash)
	if t == nil {
		return nil
	}
	for _, tier := range s.tiers {
		for i, r := range tier.rules {
			if tier.limits[i].Scope != limit.ScopeGlobal || r.name != name && r.counterName() != name {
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
func (s *Set) termsOfCounter(counter []byte, idsByHash map[string]string) *terms {
	if !s.HasOverrides() {
		return nil
	}
	e := s.entryOfCounter(counter, idsByHash)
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

// clientOfCounter returns the value of `client` in a counter's name, or "".
func clientOfCounter(counter []byte) string { return valueInCounter(counter, schema.ByClient) }

// valueInCounter returns the value of a property in a counter's name, or "".
func valueInCounter(counter []byte, kind schema.PropertyKind) string {
	_, rest, _ := cutEntity(counter)
	_, rest, _ = cutPart(rest) // the rule
	_, rest, _ = cutPart(rest) // the algorithm
	by, rest, _ := cutLabels(rest)
	for _, d := range by {
		var value string
		value, rest, _ = cutPart(rest)
		if d.Kind == kind {
			return value
		}
	}
	return ""
}
