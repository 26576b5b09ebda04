package match

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// misfit says why an override has no effect.
type misfit struct {
	field string // of the override; "" for the override as a whole
	text  string
	// harmless means that the override does work for requests that name another tier.
	harmless bool
}

// misfitOf returns nil if the override fits a rule that applies to a client of the tier.
func (ts *tiers) misfitOf(o *schema.Override, tier string) *misfit {
	var first *misfit
	firstIsOwn := false
	for e, own := range ts.tiersFor(tier) {
		if firstIsOwn && !own { // the override is meant for that rule
			break
		}
		r := e.ruleNamed(o.Name)
		if r == nil {
			continue
		}
		m := misfitWith(o, e, r)
		switch {
		case m == nil && (own || tier == ""):
			return nil
		case m == nil && o.OfAccount: // its requests cannot name another tier
		case m == nil:
			return &misfit{harmless: true, text: fmt.Sprintf("the tier %s has no such rule, so the override applies only to requests that name a tier such as %s; %s",
				tier, e.tierName(), ts.overridableRules(tier, o.OfAccount))}
		case first == nil:
			first = m
			firstIsOwn = own
		}
	}
	switch {
	case first != nil:
		return first
	case tier == "":
		return &misfit{text: "no tier has a rule with this name; " + ts.overridableRules(tier, o.OfAccount)}
	}
	return &misfit{text: "the tier " + tier + " has no rule with this name; " + ts.overridableRules(tier, o.OfAccount)}
}

func misfitWith(o *schema.Override, tier entity, r *rule) *misfit {
	switch {
	case r.unlimited:
		return &misfit{text: fmt.Sprintf("the rule is unlimited in the tier %s; remove the override", tier.tierName())}
	case o.OfAccount && !r.ofAccount:
		return &misfit{text: fmt.Sprintf("the rule of the tier %s is not one for whole accounts; give it by: [account], or override it under clients", tier.tierName())}
	case !o.OfAccount && r.ofAccount:
		return &misfit{text: fmt.Sprintf("the rule of the tier %s counts by account; move the override to the account's entry under accounts", tier.tierName())}
	case !r.takesTerms(o.OfAccount):
		return &misfit{text: fmt.Sprintf("the rule of the tier %s does not count by client, so clients share its counters; give the client its own rule or another tier", tier.tierName())}
	}
	_, err := applyOverrideIn(o, tier, r)
	if bad, ok := errors.AsType[*limit.SpecError](err); ok {
		return &misfit{field: bad.Field, text: bad.Problem}
	}
	return nil
}

// maxListedRules is how many rules a message names at most.
const maxListedRules = 10

// overridableRules says for a message which rules a client or account of the tier can override.
func (ts *tiers) overridableRules(tier string, ofAccount bool) string {
	var names []string
	for _, name := range []string{tier, DefaultTier} {
		e := ts.byName[name]
		if !e.exists() {
			continue
		}
		for _, r := range e.rules {
			if r.takesTerms(ofAccount) && len(names) < maxListedRules && !slices.Contains(names, r.name) {
				names = append(names, r.name)
			}
		}
	}
	if len(names) == 0 {
		return "remove the override, or add the rule to the tier " + cmp.Or(tier, DefaultTier)
	}
	return "remove the override, or use one of: " + strings.Join(names, ", ")
}

// checkOverrides refuses changed clients with overrides that can have no effect. It lets a tier drop a
// rule that clients override; that is only worth a warning.
func (c *Change) checkOverrides(changes map[schema.EntityName][]byte) (problems []schema.Problem) {
	for name := range changes {
		e := c.After.get(name)
		if !e.exists() || !e.hasTerms {
			continue
		}
		old, _ := c.Before.Entity(name)
		if bytes.Equal(old, e.body()) || e.tierName() != "" && !c.After.tiers.byName[e.tierName()].exists() {
			continue
		}
		for o := range e.terms.activeOverrides {
			if m := c.After.tiers.misfitOf(o, e.tierName()); m != nil && !m.harmless && !wasIdle(c.Before, name, o) {
				problems = append(problems, schema.Problem{File: schema.Label(name), Line: 1, Column: 1, Field: o.Path("", m.field), Text: m.text})
			}
		}
	}
	return problems
}

// wasIdle reports whether a customer already had this override, and it already had no effect. Such an override must not
// prevent a change of the customer's other fields.
func wasIdle(before *Table, name schema.EntityName, o *schema.Override) bool {
	e := before.get(name)
	if !e.exists() || !e.hasTerms {
		return false
	}
	for old := range e.terms.activeOverrides {
		if old.Name == o.Name && bytes.Equal(schema.Encode(old.OverrideJSON), schema.Encode(o.OverrideJSON)) {
			return before.tiers.misfitOf(old, e.tierName()) != nil
		}
	}
	return false
}

// idleOverrides describes the overrides of a client that have no effect in its tier.
func (ts *tiers) idleOverrides(client entity) (texts []string) {
	if !client.hasTerms {
		return nil
	}
	for o := range client.terms.activeOverrides {
		if m := ts.misfitOf(o, client.tierName()); m != nil {
			texts = append(texts, o.Path("", m.field)+": is ignored: "+m.text)
		}
	}
	return texts
}

// newOverrideWarnings returns warnings about the overrides that changes of tiers have left without
// effect. It visits the clients only if an overridden rule has gone or has become another kind of rule.
func (c *Change) newOverrideWarnings() []string {
	for name := range c.Bodies {
		if name.Kind == schema.TierEntity && c.reshapesOverriddenRule(c.Before.get(name), c.After.get(name)) {
			return c.After.dir.customerWarnings(func(client entity) []string {
				idle := c.After.tiers.idleOverrides(client)
				if len(idle) > 0 && slices.Equal(idle, c.Before.tiers.idleOverrides(client)) {
					return nil
				}
				return idle
			})
		}
	}
	return nil
}

func (c *Change) reshapesOverriddenRule(was, is entity) bool {
	for kind := range c.After.index.terms.remaining(c.After.period.passed) {
		old, now := was.ruleNamed(kind.rule), is.ruleNamed(kind.rule)
		if old == nil {
			continue
		}
		if now == nil || old.takesTerms(kind.ofAccount) != now.takesTerms(kind.ofAccount) || was.partnerOf(old) == nil && is.partnerOf(now) != nil {
			return true
		}
		a, b := &was.limits[old.index], &is.limits[now.index]
		if a.Algorithm != b.Algorithm || a.Calendar != b.Calendar || a.PerRequest != b.PerRequest {
			return true
		}
	}
	return false
}
