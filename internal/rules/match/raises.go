package match

import (
	"iter"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/raises"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Raises returns the raises that the Table applies. They are not among its entities, so they are in no rule file.
func (s *Table) Raises() raises.Raises {
	r := s.raisesToApply()
	r.Rules = raiseTargets{s}
	return r
}

// raisesToApply is Raises without a pointer to s, so that matchCaller can keep its Table on the stack.
func (s *Table) raisesToApply() raises.Raises {
	return raises.Raises{Table: s.raises, Keys: s.dir.keys, Prefix: s.dir.networks.prefix, Passed: s.period.passed}
}

// applyRaises replaces the rules of the winners with the customers' raised versions. The counters stay.
func (m *Matches) applyRaises(found raises.Found) {
	if found.IsEmpty() {
		return
	}
	for i := range m.Winners {
		w := &m.Winners[i]
		if raised := found.Apply(w.Counter, w.Rule); raised != w.Rule {
			w.Rule = raised
			w.byAddress = nil // the tier's backstop would cap the raise
		}
	}
}

// raiseTargets finds the rules that a raise can name. It implements [raises.Rules].
type raiseTargets struct{ set *Table }

func (t raiseTargets) LimitsRaisedBy(r schema.Raise) (limits []raises.Limit, isNamed bool) {
	if r.Everyone {
		return nil, false
	}
	entry, tier := t.planOf(r)
	add := func(e entity) {
		for i, rule := range e.rules {
			if rule.name != r.Rule && rule.counterName() != r.Rule {
				continue
			}
			isNamed = true
			if rule.unlimited || !raises.Fits(r, e.stemOf(rule)) {
				continue
			}
			base := &e.limits[i]
			if entry.exists() && entry.hasTerms && !e.client {
				base = t.set.tiers.versionOf(entry.terms, base)
			}
			limits = append(limits, raises.Apply(r, base))
		}
	}
	if entry.exists() {
		add(entry)
	}
	hasOwnRule := len(limits) > 0
	for e := range t.set.tiers.tiersFor(tier) {
		if hasOwnRule || tier != "" && len(limits) > 0 {
			break
		}
		add(e)
	}
	for _, domain := range t.set.Domains() {
		for e := range t.set.Domain(domain).Entries() {
			if e.Name() == r.Rule && e.Limit != nil && !e.Limit.Unlimited {
				isNamed = true
				if r.Account == "" && e.CountsByValue() {
					limits = append(limits, raises.Apply(r, e.Limit.Rule))
				}
			}
		}
	}
	return limits, isNamed
}

// planOf returns the entry of a raise's customer, which need not exist, and the tier that the rules give it, or "".
func (t raiseTargets) planOf(r schema.Raise) (entry entity, tier string) {
	switch {
	case r.Account != "":
		entry = t.set.dir.accounts.get(r.Account)
	case r.IP != "":
		entry = t.set.dir.clientNamed(r.IP, nil)
	default:
		entry = t.set.dir.clientNamed(r.Client, nil)
		if !entry.exists() {
			entry = t.set.dir.clients.get(t.set.dir.clientBehind(r.Client))
		}
	}
	if !entry.exists() {
		return entry, ""
	}
	if account := t.set.dir.accounts.get(entry.account); entry.tierName() == "" && account.exists() {
		return entry, account.tierName()
	}
	return entry, entry.tierName()
}

func (t raiseTargets) Around(r schema.Raise) iter.Seq[*algorithm.Rule] {
	return func(yield func(*algorithm.Rule) bool) {
		entry, _ := t.planOf(r)
		if entry.exists() {
			for rule := range entry.counting {
				if !yield(rule) {
					return
				}
			}
		}
		t.set.eachRule(func(r *algorithm.Rule, _ bool) bool { return yield(r) }, schema.TierEntity, schema.DomainEntity)
	}
}
