package rules

import (
	"slices"

	"github.com/ringlimit/ringlimit/limit"
)

// Each region has its own raises. Like an override, a raise of a global rule must be made in every region, because
// regions lend each other quota only under equal rules.

// raisedGlobalRule returns the raised version of a global rule that has this ID and may charge this counter, or nil.
// name is the rule or the `counter` that the counter is named after.
func (s *Set) raisedGlobalRule(counter []byte, name string, id limit.RuleID, idsByHash map[string]string) *limit.Rule {
	if s.raises == nil {
		return nil
	}
	found := s.raisesOfCounter(counter, idsByHash)
	if found.isEmpty() {
		return nil
	}
	entities := []entity{s.entryOfCounter(counter, idsByHash)}
	if of, _, _ := cutEntity(counter); of.Kind == ClientEntity {
		entities[0] = s.clientNamed(of.Name, idsByHash)
	}
	for _, tier := range s.tierNames {
		entities = append(entities, s.tiers[tier])
	}
	for _, e := range slices.DeleteFunc(entities, func(e entity) bool { return !e.exists() }) {
		for i, r := range e.rules {
			if e.limits[i].Scope != limit.ScopeGlobal || r.name != name && r.counterName() != name {
				continue
			}
			base := s.versionFor(counter, &e.limits[i], idsByHash)
			if raised := s.raise(&found, counter, base, (*raise).versionOf); raised != base && raised.ID() == id {
				return raised
			}
		}
	}
	return nil
}

// globalRaises yields the raises that have not ended and that name a global rule of a tier, each with that rule.
func (s *Set) globalRaises(yield func(*raise, *limit.Rule) bool) {
	if s.raises == nil || !s.HasGlobalRules() {
		return
	}
	global := map[string]*limit.Rule{}
	for _, name := range slices.Backward(s.tierNames) { // so that the first tier wins
		tier := s.tiers[name]
		for i, r := range tier.rules {
			if tier.limits[i].Scope == limit.ScopeGlobal {
				global[r.name] = &tier.limits[i]
				global[r.counterName()] = &tier.limits[i]
			}
		}
	}
	for _, r := range s.raises.byName {
		if rule := global[r.Rule]; rule != nil && !r.Expired(s.endings.passed) && !yield(r, rule) {
			return
		}
	}
}

// globalLimit describes a raise of a global rule to other regions.
func (r *raise) globalLimit(base *limit.Rule) GlobalLimit {
	of := EntityName{Kind: ClientEntity, Name: r.Client + r.IP}
	if r.subject == ofAccount {
		of = EntityName{Kind: AccountEntity, Name: r.Account}
	}
	return GlobalLimit{Of: of, Rule: r.versionOf(base, false), Key: r.key, Digest: r.digest}
}
