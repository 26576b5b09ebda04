package rules

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
)

// counterRules works back from the name of a counter to its rule. The name has the client, and so leads to the client's
// version of a tier's rule.
type counterRules struct {
	set        *Set
	keysByHash map[string]string // the readable ids of clients, by their hidden and hashed names
}

// entityOfRule returns the tier or client whose rule a counter is named after, or the zero entity.
func (c counterRules) entityOfRule(p *counter.Parts) entity {
	if p.IsOwn {
		return c.set.dir.clientNamed(string(p.Owner), c.keysByHash)
	}
	return c.set.tiers.byName[string(p.Tier)]
}

// versionFor returns the version of a tier's rule for the client whose counter this is.
func (c counterRules) versionFor(name counter.Name, base *algorithm.Rule) *algorithm.Rule {
	t := c.termsOfCounter(name)
	if t == nil || base.Tier == "" {
		return base
	}
	return c.set.tiers.versionOf(t, base)
}

// termsOfCounter returns the terms of the client or account that a counter counts, or nil.
func (c counterRules) termsOfCounter(name counter.Name) *terms {
	if !c.set.HasOverrides() {
		return nil
	}
	e := c.set.dir.entryOfCounter(name, c.keysByHash)
	if !e.exists() {
		return nil
	}
	return e.terms
}
