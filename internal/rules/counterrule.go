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
func (s *Set) GlobalRuleOf(counter []byte, idsByHash map[string]string) *algorithm.Rule {
	counter = countername.Unmarked(counter)
	of, rest, ok := cutEntity(counter)
	if !ok {
		return nil
	}
	if of.Name == sharedTier && of.Kind == TierEntity {
		return s.onlyGlobalQuota(counter, idsByHash)
	}
	if of.Kind == ClientEntity {
		entry := s.clientEntry(&limit.Request{Key: of.Name}, nil)
		if entry == "" {
			entry = idsByHash[of.Name]
		}
		of.Name = entry
	}
	e := s.get(of)
	if !e.exists() {
		return nil
	}
	for i, r := range e.rules {
		n := len(r.nameParts)
		if e.limits[i].Scope == limit.ScopeGlobal && r.counterName() == "" && len(rest) >= n && string(rest[:n]) == r.nameParts {
			return s.versionFor(counter, &e.limits[i], idsByHash)
		}
	}
	return nil
}

// onlyGlobalQuota returns the global rule of a customer's quota, if only one tier has that quota.
func (s *Set) onlyGlobalQuota(counter []byte, idsByHash map[string]string) *algorithm.Rule {
	var only *algorithm.Rule
	for _, tier := range s.tiers {
		for shared, r := range tier.sharedRules {
			if !shared.isQuota || !bytes.HasPrefix(counter, []byte(shared.prefix)) {
				continue
			}
			if only != nil || shared.isJoined {
				return nil
			}
			only = r
		}
	}
	if only == nil || only.Scope != limit.ScopeGlobal {
		return nil
	}
	return s.versionFor(counter, only, idsByHash)
}

// GlobalRuleWithID returns the rule with scope: global that has this ID and may charge this counter, or nil.
// idsByHash is as for [Set.GlobalRuleOf].
func (s *Set) GlobalRuleWithID(counter []byte, id algorithm.RuleID, idsByHash map[string]string) *algorithm.Rule {
	counter = countername.Unmarked(counter)
	if rule := s.globalRuleNamedIn(counter, id, idsByHash); rule != nil {
		return rule
	}
	for renamed := range s.former.newNames(counter) {
		if rule := s.globalRuleNamedIn(renamed, id, idsByHash); rule != nil {
			return rule
		}
	}
	return nil
}

// globalRuleNamedIn is GlobalRuleWithID for a counter that is named after an existing rule or `counter`.
func (s *Set) globalRuleNamedIn(counter []byte, id algorithm.RuleID, idsByHash map[string]string) *algorithm.Rule {
	name, err := DescribeCounter(counter)
	if err != nil || name.ByAddress {
		return nil
	}
	if version := s.globalVersionOf(counter, name.Rule, id, idsByHash); version != nil {
		return version
	}
	if name.Shared {
		return s.GlobalRule(sharedTier, name.Rule, id)
	}
	if own := s.GlobalRule(ruleTier(name.Of), name.Rule, id); own != nil {
		return own
	}
	e := s.get(name.Of)
	if !e.exists() {
		return nil
	}
	for shared, r := range e.sharedRules {
		if r.Name == name.Rule { // the counter is a former one, which other tiers charge too
			return s.GlobalRule(sharedTier, shared.name, id)
		}
	}
	return nil
}

// GlobalRuleAfter returns the rule with scope: global that now applies to a counter that was last charged
// under the rule with this ID, or nil. earlier has Sets that s has replaced. They tell which of several
// rules with the same `counter` had the ID. If several rules may have had it, the result is the rule that
// still has it, or else the highest limit. idsByHash is as for [Set.GlobalRuleOf].
func (s *Set) GlobalRuleAfter(earlier []*Set, counter []byte, id algorithm.RuleID, idsByHash map[string]string) *algorithm.Rule {
	counter = countername.Unmarked(counter)
	unchanged := s.GlobalRuleWithID(counter, id, idsByHash)
	entry := s.entryOfCounter(counter, idsByHash)
	if unchanged != nil && !entry.exists() {
		return unchanged
	}
	name := s.sharedNameOf(counter, idsByHash)
	if name == "" {
		return unchanged
	}
	all := s.rulesSharing(name, entry)
	if quotas := s.globalQuotasAmong(all, counter); len(quotas) > 0 {
		all = quotas
	}
	for _, candidates := range [][]*algorithm.Rule{rulesForEntry(all, entry), all} {
		if i := slices.IndexFunc(candidates, func(r *algorithm.Rule) bool { return r.ID() == id }); i >= 0 {
			return candidates[i]
		}
		var changed []*algorithm.Rule
		for _, r := range candidates {
			hadID := func(old *Set) bool { return old.hasRuleWithID(r, id, old.entryOfCounter(counter, idsByHash)) }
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
	if clientOfCounter(counter) == "" && s.clientsShareCounters() { // any client's own rule may have charged it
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
func (s *Set) entryOfCounter(counter []byte, idsByHash map[string]string) entity {
	client := clientOfCounter(counter)
	if client == "" {
		return s.accounts.get(accountOfCounter(counter))
	}
	return s.clientNamed(client, idsByHash)
}

// rulesSharing returns the rules with this `counter` of a client's entry, and the client's versions of such
// rules of all tiers. The entry need not exist.
func (s *Set) rulesSharing(name string, entry entity) (sharing []*algorithm.Rule) {
	for _, tier := range s.tierNames {
		for shared, r := range s.tiers[tier].sharedRules {
			if shared.name != name {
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
		if shared.name == name {
			sharing = append(sharing, r)
		}
	}
	return sharing
}

// globalQuotasAmong returns the global rules that charge a counter as a customer's quota. Other tiers may have unrelated
// rules with the same name.
func (s *Set) globalQuotasAmong(all []*algorithm.Rule, counter []byte) []*algorithm.Rule {
	if !countername.IsQuota(counter) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(r *algorithm.Rule) bool {
		tier := s.tiers[r.Tier]
		if r.Scope != limit.ScopeGlobal || !tier.exists() {
			return true
		}
		return !bytes.HasPrefix(counter, []byte(tier.ruleNamed(r.Name).sharedPrefix()))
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
func (s *Set) sharedNameOf(counter []byte, idsByHash map[string]string) string {
	name, err := DescribeCounter(counter)
	if err != nil || name.ByAddress {
		return ""
	}
	if name.Shared {
		return s.currentSharedName(counter, idsByHash)
	}
	e := s.get(name.Of)
	if name.Of.Kind == ClientEntity {
		e = s.clientNamed(name.Of.Name, idsByHash)
	}
	if !e.exists() {
		return ""
	}
	_, rest, _ := cutEntity(counter)
	for _, r := range e.rules {
		if r.shared != nil && strings.HasPrefix(string(rest), r.nameParts) {
			return r.shared.name
		}
	}
	return ""
}

// currentSharedName is sharedNameOf for the name of a shared counter, which may be a former name.
func (s *Set) currentSharedName(counter []byte, idsByHash map[string]string) string {
	names := slices.AppendSeq([][]byte{counter}, s.former.newNames(counter))
	for _, name := range names {
		isShared := s.clientNamed(clientOfCounter(name), idsByHash).sharesCounter(name)
		for _, tier := range s.tiers {
			isShared = isShared || tier.sharesCounter(name)
		}
		if isShared {
			described, _ := DescribeCounter(name) // no error: a rule makes this name
			return described.Rule
		}
	}
	return ""
}

// sharesCounter reports whether a counter is named after the `counter` of one of the entity's rules.
func (e entity) sharesCounter(counter []byte) bool {
	return e.exists() && slices.ContainsFunc(e.rules, func(r *rule) bool {
		return r.shared != nil && strings.HasPrefix(string(counter), r.shared.prefix)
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
