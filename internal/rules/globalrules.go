package rules

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// GlobalRuleOf returns the rule with scope: global that a counter belongs to, or nil. It goes by the counter's
// name, so it does not find a client's own rule if only the address of a request connects the client with its entry.
// Nor does it find a rule that shares its counters, because the name does not tell which of several rules applies.
// idsByHash is a result of [Set.IDsByHash], which may come from an earlier Set.
func (s *Set) GlobalRuleOf(name counter.Name, idsByHash map[string]string) *algorithm.Rule {
	name = name.Unmarked()
	p := name.Cut()
	if p.IsShared() {
		return s.onlyGlobalQuota(name, idsByHash)
	}
	e := s.entityOfRule(&p, idsByHash)
	if !e.exists() {
		return nil
	}
	for i, r := range e.rules {
		if e.limits[i].Scope == limit.ScopeGlobal && r.counterName() == "" && r.rulePart == string(p.RulePart()) {
			return s.versionFor(name, &e.limits[i], idsByHash)
		}
	}
	return nil
}

// onlyGlobalQuota returns the global rule of a customer's quota, if only one tier has that quota.
func (s *Set) onlyGlobalQuota(name counter.Name, idsByHash map[string]string) *algorithm.Rule {
	var only *algorithm.Rule
	for _, tier := range s.tiers {
		for shared, r := range tier.sharedRules {
			if !shared.IsQuota || !bytes.HasPrefix(name, []byte(shared.Stem)) {
				continue
			}
			if only != nil || shared.IsJoined {
				return nil
			}
			only = r
		}
	}
	if only == nil || only.Scope != limit.ScopeGlobal {
		return nil
	}
	return s.versionFor(name, only, idsByHash)
}

// GlobalRuleWithID returns the rule with scope: global that has this ID and may charge this counter, or nil.
// idsByHash is as for [Set.GlobalRuleOf].
func (s *Set) GlobalRuleWithID(name counter.Name, id algorithm.RuleID, idsByHash map[string]string) *algorithm.Rule {
	name = name.Unmarked()
	if rule := s.globalRuleNamedIn(name, id, idsByHash); rule != nil {
		return rule
	}
	for renamed := range s.former.newNames(name) {
		if rule := s.globalRuleNamedIn(renamed, id, idsByHash); rule != nil {
			return rule
		}
	}
	return nil
}

// globalRuleNamedIn is GlobalRuleWithID for a counter that is named after an existing rule or `counter`.
func (s *Set) globalRuleNamedIn(name counter.Name, id algorithm.RuleID, idsByHash map[string]string) *algorithm.Rule {
	p, ok := name.Parse()
	if !ok || p.Has(counter.ByBackstop) {
		return nil
	}
	rule := string(p.Rule)
	if version := s.globalVersionOf(name, rule, id, idsByHash); version != nil {
		return version
	}
	if own := s.GlobalRule(string(p.Tier), rule, id); own != nil {
		return own
	}
	e := s.tiers[string(p.Tier)]
	if p.IsOwn {
		e = s.clients.get(string(p.Owner))
	}
	if !e.exists() {
		return nil
	}
	for shared, r := range e.sharedRules {
		if r.Name == rule { // the counter is a former one, which other tiers charge too
			return s.GlobalRule(counter.SharedTier, shared.Name, id)
		}
	}
	return nil
}

// GlobalRuleAfter returns the rule with scope: global that now applies to a counter that was last charged
// under the rule with this ID, or nil. earlier has Sets that s has replaced. They tell which of several
// rules with the same `counter` had the ID. If several rules may have had it, the result is the rule that
// still has it, or else the highest limit. idsByHash is as for [Set.GlobalRuleOf].
func (s *Set) GlobalRuleAfter(earlier []*Set, name counter.Name, id algorithm.RuleID, idsByHash map[string]string) *algorithm.Rule {
	name = name.Unmarked()
	unchanged := s.GlobalRuleWithID(name, id, idsByHash)
	entry := s.entryOfCounter(name, idsByHash)
	if unchanged != nil && !entry.exists() {
		return unchanged
	}
	shared := s.sharedNameOf(name, idsByHash)
	if shared == "" {
		return unchanged
	}
	all := s.rulesSharing(shared, entry)
	if quotas := s.globalQuotasAmong(all, name); len(quotas) > 0 {
		all = quotas
	}
	for _, candidates := range [][]*algorithm.Rule{rulesForEntry(all, entry), all} {
		if i := slices.IndexFunc(candidates, func(r *algorithm.Rule) bool { return r.ID() == id }); i >= 0 {
			return candidates[i]
		}
		var changed []*algorithm.Rule
		for _, r := range candidates {
			hadID := func(old *Set) bool { return old.hasRuleWithID(r, id, old.entryOfCounter(name, idsByHash)) }
			if slices.ContainsFunc(earlier, hadID) {
				changed = append(changed, r)
			}
		}
		if len(changed) > 0 {
			return highestGlobal(changed)
		}
	}
	if unchanged != nil {
		return unchanged
	}
	if p := name.Cut(); p.Value(counter.ByClient) == "" && s.clientsShareCounters() { // any client's own rule may have charged it
		return nil
	}
	return highestGlobal(all)
}

// SharesCounters reports whether any rule has `counter`.
func (s *Set) SharesCounters() bool { return s.index.sharedRules > 0 }

// AsEarlier returns a partial copy of the Set. Use it only as an earlier Set for [Set.GlobalRuleAfter].
// The result does not keep the Set's domains, lists, indexes and cached JSON in memory.
func (s *Set) AsEarlier() *Set {
	earlier := &Set{tiers: s.tiers, clients: s.clients, accounts: s.accounts, networks: s.networks}
	earlier.index.hiddenClients = s.index.hiddenClients
	return earlier
}

// entryOfCounter returns the entry of the client or account that a counter counts, or the zero entity.
func (s *Set) entryOfCounter(name counter.Name, idsByHash map[string]string) entity {
	p := name.Cut()
	if client := p.Value(counter.ByClient); client != "" {
		return s.clientNamed(client, idsByHash)
	}
	return s.accounts.get(p.Value(counter.ByAccount))
}

// entityOfRule returns the tier or client whose rule a counter is named after, or the zero entity.
func (s *Set) entityOfRule(p *counter.Parts, idsByHash map[string]string) entity {
	if p.IsOwn {
		return s.clientNamed(string(p.Owner), idsByHash)
	}
	return s.tiers[string(p.Tier)]
}

// rulesSharing returns the rules with this `counter` of a client's entry, and the client's versions of such
// rules of all tiers. The entry need not exist.
func (s *Set) rulesSharing(name string, entry entity) (sharing []*algorithm.Rule) {
	for _, tier := range s.tierNames {
		for shared, r := range s.tiers[tier].sharedRules {
			if shared.Name != name {
				continue
			}
			if entry.exists() && entry.hasTerms {
				r = s.versionOf(entry.terms, r)
			}
			sharing = append(sharing, r)
		}
	}
	if !entry.exists() {
		return sharing
	}
	for shared, r := range entry.sharedRules {
		if shared.Name == name {
			sharing = append(sharing, r)
		}
	}
	return sharing
}

// globalQuotasAmong returns the global rules that charge a counter as a customer's quota. Other tiers may have unrelated
// rules with the same name.
func (s *Set) globalQuotasAmong(all []*algorithm.Rule, name counter.Name) []*algorithm.Rule {
	if p := name.Cut(); !p.IsQuota() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(r *algorithm.Rule) bool {
		tier := s.tiers[r.Tier]
		if r.Scope != limit.ScopeGlobal || !tier.exists() {
			return true
		}
		return !bytes.HasPrefix(name, []byte(tier.ruleNamed(r.Name).sharedStem()))
	})
}

// rulesForEntry returns the rules that can apply to a client whose requests name no tier. It returns
// nil if the client has no entry with a tier, because its requests can then name any tier.
func rulesForEntry(all []*algorithm.Rule, entry entity) []*algorithm.Rule {
	if !entry.exists() || entry.tierName() == "" {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(r *algorithm.Rule) bool {
		return r.Tier != "" && r.Tier != entry.tierName() && r.Tier != DefaultTier
	})
}

// hasRuleWithID reports whether the rule that has the tier and the name of later has this ID for a client.
// The client's entry need not exist.
func (s *Set) hasRuleWithID(later *algorithm.Rule, id algorithm.RuleID, entry entity) bool {
	e := entry
	if later.Tier != "" {
		e = s.tiers[later.Tier]
	}
	if !e.exists() {
		return false
	}
	r := e.ruleNamed(later.Name)
	if r == nil {
		return false
	}
	if later.Tier != "" && entry.exists() && entry.hasTerms && r.takesTerms(entry.terms.ofAccount) {
		return entry.terms.compile(e, r).ID() == id // versionOf would displace the version that checks use
	}
	return e.limits[r.index].ID() == id
}

// highestGlobal returns the rule with the largest capacity. It returns nil unless all rules are global and
// have the same windows.
func highestGlobal(candidates []*algorithm.Rule) (highest *algorithm.Rule) {
	for _, r := range candidates {
		if r.Scope != limit.ScopeGlobal || !schema.SameWindows(r, candidates[0]) {
			return nil
		}
		if highest == nil || r.Capacity() > highest.Capacity() {
			highest = r
		}
	}
	return highest
}

// clientsShareCounters reports whether any client has a rule of its own with `counter`.
func (s *Set) clientsShareCounters() bool {
	inTiers := 0
	for _, tier := range s.tiers {
		for range tier.sharedRules {
			inTiers++
		}
	}
	return inTiers < s.index.sharedRules
}

// sharedNameOf returns the `counter` under which rules charge a counter, or "".
func (s *Set) sharedNameOf(name counter.Name, idsByHash map[string]string) string {
	p, ok := name.Parse()
	if !ok || p.Has(counter.ByBackstop) {
		return ""
	}
	if p.IsShared() {
		return s.currentSharedName(name, idsByHash)
	}
	e := s.entityOfRule(&p, idsByHash)
	if !e.exists() {
		return ""
	}
	for _, r := range e.rules {
		if r.shared != nil && r.rulePart == string(p.RulePart()) {
			return r.shared.Name
		}
	}
	return ""
}

// currentSharedName is sharedNameOf for the name of a shared counter, which may be a former name.
func (s *Set) currentSharedName(given counter.Name, idsByHash map[string]string) string {
	for _, name := range slices.AppendSeq([]counter.Name{given}, s.former.newNames(given)) {
		p := name.Cut()
		isShared := s.clientNamed(p.Value(counter.ByClient), idsByHash).sharesCounter(name)
		for _, tier := range s.tiers {
			isShared = isShared || tier.sharesCounter(name)
		}
		if isShared {
			return string(p.Rule)
		}
	}
	return ""
}

// sharesCounter reports whether a counter is named after the `counter` of one of the entity's rules.
func (e entity) sharesCounter(name counter.Name) bool {
	return e.exists() && slices.ContainsFunc(e.rules, func(r *rule) bool {
		return r.shared != nil && strings.HasPrefix(string(name), r.shared.Stem)
	})
}

// IDsByHash maps hidden and hashed names to the plain ids of the clients that have global rules of their own, overrides
// or a billing day, or a tier if rules share counters. It visits every client.
func (s *Set) IDsByHash() map[string]string {
	isGlobal := func(r algorithm.Rule) bool { return r.Scope == limit.ScopeGlobal }
	ids := map[string]string{}
	for id, e := range s.clients.all {
		needed := e.hasTerms || s.sharing && e.tierName() != "" || slices.ContainsFunc(e.limits, isGlobal)
		if !needed || strings.HasPrefix(id, HashedPrefix) {
			continue
		}
		for _, alias := range s.Aliases(id) {
			ids[alias] = id
		}
	}
	return ids
}
