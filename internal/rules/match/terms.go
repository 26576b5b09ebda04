package match

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// terms are the overrides and the billing day of a client or account: the ways in which the rules of tiers differ for it.
//
// A client's version of a rule is compiled when a check first needs it. So a change of a tier visits
// no client, and the terms work with any tier that a request names.
type terms struct {
	ofAccount  bool
	billingDay uint8             // 0: not set
	overrides  []schema.Override // sorted by name, including those that have ended; a temporary one precedes its permanent one

	passed time.Time // the terms ignore the overrides that have ended at this time
	later  []*terms  // see afterEachEnd

	versions customer.Versions
}

// compileTerms returns nil if the entity has none.
func compileTerms(ed *schema.Entity) *terms {
	if !hasTerms(ed) {
		return nil
	}
	t := &terms{ofAccount: ed.Name.Kind == schema.AccountEntity, billingDay: ed.BillingDay, overrides: ed.Overrides}
	t.later = t.afterEachEnd()
	return t
}

func hasTerms(ed *schema.Entity) bool { return ed.BillingDay > 1 || len(ed.Overrides) > 0 }

// overrideOf returns the override of the rule with this name. It returns nil if there is none, or if it has ended.
func (t *terms) overrideOf(name string) *schema.Override {
	i := sort.Search(len(t.overrides), func(i int) bool { return t.overrides[i].Name >= name })
	for ; i < len(t.overrides) && t.overrides[i].Name == name; i++ {
		if !hasEnded(t.overrides[i].Until, t.passed) {
			return &t.overrides[i]
		}
	}
	return nil
}

// applyTerms replaces the tiers' rules among the winners with the client's versions. The counters stay.
func (ts *tiers) applyTerms(t *terms, winners []Winner) {
	for i := range winners {
		w := &winners[i]
		overridden := t.overrideOf(w.Rule.Name) != nil
		if w.Rule.Tier == "" || w.ofAccount != t.ofAccount || !overridden && w.Rule.Calendar != limit.CalendarMonth {
			continue
		}
		w.Rule = ts.versionOf(t, w.Rule)
		if overridden {
			w.byAddress = nil // nobody has made up this key, and the tier's backstop would cap the override
		}
	}
}

// versionOf returns a client's version of a tier's rule. Only the first call for a rule allocates.
func (ts *tiers) versionOf(t *terms, base *algorithm.Rule) *algorithm.Rule {
	if known := t.versions.Find(base); known != nil {
		return known
	}
	version := base
	tier := ts.byName[base.Tier]
	if r := tier.ruleNamed(base.Name); r != nil && r.takesTerms(t.ofAccount) {
		version = t.compile(tier, r)
	}
	return t.versions.Remember(base, version)
}

// compile applies the terms to a tier's rule. It ignores an override that no longer fits the rule.
func (t *terms) compile(tier entity, r *rule) *algorithm.Rule {
	base := &tier.limits[r.index]
	if o := t.overrideOf(r.name); o != nil {
		changed, _ := applyOverrideIn(o, tier, r)
		base = cmp.Or(changed, base)
	}
	return onBillingDay(base, t.billingDay)
}

// ruleNamed returns the entity's rule with this name, or nil.
func (e entity) ruleNamed(name string) *rule {
	if !e.exists() {
		return nil
	}
	i := slices.IndexFunc(e.rules, func(r *rule) bool { return r.name == name })
	if i < 0 {
		return nil
	}
	return e.rules[i]
}

// takesTerms reports whether the terms of an account, or else those of a client, apply to the rule. Each of its
// counters must belong to one account or client, because a counter cannot have several limits or windows.
func (r *rule) takesTerms(ofAccount bool) bool {
	if ofAccount {
		return !r.unlimited && r.ofAccount
	}
	return !r.unlimited && slices.ContainsFunc(r.by, isClient)
}

// HasOverrides reports whether any client or account has overrides or a billing day. [Table.Match] may then return
// rules that [Table.Rules] does not list.
func (s *Table) HasOverrides() bool { return s.hasOverrides }
