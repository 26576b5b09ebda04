package match

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// GlobalRules finds the rules with scope: global for other regions, which name a counter and the ID of a rule.
type GlobalRules struct{ counterRules }

// GlobalRules returns the Table's global rules. idsByHash is a result of [Table.IDsByHash], which may come from an earlier Table.
func (s *Table) GlobalRules(idsByHash map[string]string) GlobalRules {
	return GlobalRules{counterRules{s, idsByHash}}
}

// Of returns the rule with scope: global that a counter belongs to, or nil. It goes by the counter's
// name, so it does not find a client's own rule if only the address of a request connects the client with its entry.
// Nor does it find a rule that shares its counters, because the name does not tell which of several rules applies.
func (g GlobalRules) Of(name counter.Name) *algorithm.Rule {
	name = name.Unmarked()
	p := name.Cut()
	if p.IsShared() {
		return g.onlyGlobalQuota(name)
	}
	e := g.entityOfRule(&p)
	if !e.exists() {
		return nil
	}
	for i, r := range e.rules {
		if e.limits[i].Scope == limit.ScopeGlobal && r.counterName() == "" && r.rulePart == string(p.RulePart()) {
			return g.versionFor(name, &e.limits[i])
		}
	}
	return nil
}

// onlyGlobalQuota returns the global rule of a customer's quota, if only one tier has that quota.
func (g GlobalRules) onlyGlobalQuota(name counter.Name) *algorithm.Rule {
	var only *algorithm.Rule
	for _, tier := range g.set.tiers.byName {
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
	return g.versionFor(name, only)
}

// WithID returns the rule with scope: global that has this ID and may charge this counter, or nil.
func (g GlobalRules) WithID(name counter.Name, id algorithm.RuleID) *algorithm.Rule {
	name = name.Unmarked()
	if rule := g.globalRuleNamedIn(name, id); rule != nil {
		return rule
	}
	for renamed := range g.set.former.NewNames(name) {
		if rule := g.globalRuleNamedIn(renamed, id); rule != nil {
			return rule
		}
	}
	return nil
}

// globalRuleNamedIn is WithID for a counter that is named after an existing rule or `counter`.
func (g GlobalRules) globalRuleNamedIn(name counter.Name, id algorithm.RuleID) *algorithm.Rule {
	p, ok := name.Parse()
	if !ok || p.Has(counter.ByBackstop) {
		return nil
	}
	rule := string(p.Rule)
	if version := g.globalVersionOf(name, rule, id); version != nil {
		return version
	}
	if own := g.indexed(string(p.Tier), rule, id); own != nil {
		return own
	}
	e := g.set.tiers.byName[string(p.Tier)]
	if p.IsOwn {
		e = g.set.dir.clients.get(string(p.Owner))
	}
	if !e.exists() {
		return nil
	}
	for shared, r := range e.sharedRules {
		if r.Name == rule { // the counter is a former one, which other tiers charge too
			return g.indexed(counter.SharedTier, shared.Name, id)
		}
	}
	return nil
}

// After returns the rule with scope: global that now applies to a counter that was last charged
// under the rule with this ID, or nil. earlier has Tables that the rules have replaced. They tell which of several
// rules with the same `counter` had the ID. If several rules may have had it, the result is the rule that
// still has it, or else the highest limit.
func (g GlobalRules) After(earlier []*Table, name counter.Name, id algorithm.RuleID) *algorithm.Rule {
	name = name.Unmarked()
	unchanged := g.WithID(name, id)
	entry := g.set.dir.entryOfCounter(name, g.keysByHash)
	if unchanged != nil && !entry.exists() {
		return unchanged
	}
	shared := g.sharedNameOf(name)
	if shared == "" {
		return unchanged
	}
	all := g.set.tiers.rulesSharing(shared, entry)
	if quotas := g.set.tiers.globalQuotasAmong(all, name); len(quotas) > 0 {
		all = quotas
	}
	for _, candidates := range [][]*algorithm.Rule{rulesForEntry(all, entry), all} {
		if i := slices.IndexFunc(candidates, func(r *algorithm.Rule) bool { return r.ID() == id }); i >= 0 {
			return candidates[i]
		}
		var changed []*algorithm.Rule
		for _, r := range candidates {
			hadID := func(old *Table) bool {
				return old.tiers.hasRuleWithID(r, id, old.dir.entryOfCounter(name, g.keysByHash))
			}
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
	if p := name.Cut(); p.Value(counter.ByClient) == "" && g.clientsShareCounters() { // any client's own rule may have charged it
		return nil
	}
	return highestGlobal(all)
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
func (g GlobalRules) clientsShareCounters() bool {
	inTiers := 0
	for _, tier := range g.set.tiers.byName {
		inTiers += len(tier.shared)
	}
	return inTiers < g.set.index.sharedRules
}

// sharedNameOf returns the `counter` under which rules charge a counter, or "".
func (g GlobalRules) sharedNameOf(name counter.Name) string {
	p, ok := name.Parse()
	if !ok || p.Has(counter.ByBackstop) {
		return ""
	}
	if p.IsShared() {
		return g.currentSharedName(name)
	}
	e := g.entityOfRule(&p)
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
func (g GlobalRules) currentSharedName(given counter.Name) string {
	for _, name := range slices.AppendSeq([]counter.Name{given}, g.set.former.NewNames(given)) {
		p := name.Cut()
		isShared := g.set.dir.clientNamed(p.Value(counter.ByClient), g.keysByHash).sharesCounter(name)
		for _, tier := range g.set.tiers.byName {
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
	return e.exists() && slices.ContainsFunc(e.shared, func(s *counter.Shared) bool { return s.Stem == string(name.Stem()) })
}

// globalVersionOf returns the version of a global rule that has this ID, for the client whose counter this
// is, or nil. rule is the rule or the `counter` that the counter is named after.
func (g GlobalRules) globalVersionOf(name counter.Name, rule string, id algorithm.RuleID) *algorithm.Rule {
	t := g.termsOfCounter(name)
	if t == nil {
		return nil
	}
	for _, tier := range g.set.tiers.byName {
		for i, r := range tier.rules {
			if tier.limits[i].Scope != limit.ScopeGlobal || r.name != rule && r.counterName() != rule {
				continue
			}
			if version := g.set.tiers.versionOf(t, &tier.limits[i]); version.ID() == id {
				return version
			}
		}
	}
	return nil
}

// indexed returns the rule with scope: global that has this Tier, Name and ID, or nil.
func (g GlobalRules) indexed(tier, name string, id algorithm.RuleID) *algorithm.Rule {
	return g.set.index.global.Get(globalKey{tier, name, id}).value
}

// SharesCounters reports whether any rule has `counter`.
func (s *Table) SharesCounters() bool { return s.index.sharedRules > 0 }

// AsEarlier returns a partial copy of the Table. Use it only as an earlier Table for [GlobalRules.After].
// The result does not keep the Table's domains and indexes in memory.
func (s *Table) AsEarlier() *Table {
	earlier := &Table{dir: s.dir}
	earlier.tiers.byName = s.tiers.byName
	earlier.dir.keys = hiding.Keys{}
	return earlier
}

// IDsByHash maps hidden and hashed names to the plain ids of the clients that have global rules of their own, overrides
// or a billing day, or a tier if rules share counters. It visits every client.
func (s *Table) IDsByHash() map[string]string {
	isGlobal := func(r algorithm.Rule) bool { return r.Scope == limit.ScopeGlobal }
	ids := map[string]string{}
	for id, e := range s.dir.clients.all {
		needed := e.hasTerms || s.sharing && e.tierName() != "" || slices.ContainsFunc(e.limits, isGlobal)
		if !needed || strings.HasPrefix(id, customer.HashedPrefix) {
			continue
		}
		for _, alias := range s.dir.keys.Aliases(id) {
			ids[alias] = id
		}
	}
	return ids
}

// rulesSharing returns the rules with this `counter` of a client's entry, and the client's versions of such
// rules of all tiers. The entry need not exist.
func (ts *tiers) rulesSharing(name string, entry entity) (sharing []*algorithm.Rule) {
	for _, tier := range ts.names {
		for shared, r := range ts.byName[tier].sharedRules {
			if shared.Name != name {
				continue
			}
			if entry.exists() && entry.hasTerms {
				r = ts.versionOf(entry.terms, r)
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
func (ts *tiers) globalQuotasAmong(all []*algorithm.Rule, name counter.Name) []*algorithm.Rule {
	if p := name.Cut(); !p.IsQuota() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(r *algorithm.Rule) bool {
		tier := ts.byName[r.Tier]
		if r.Scope != limit.ScopeGlobal || !tier.exists() {
			return true
		}
		return !bytes.HasPrefix(name, []byte(tier.ruleNamed(r.Name).sharedStem()))
	})
}

// hasRuleWithID reports whether the rule that has the tier and the name of later has this ID for a client.
// The client's entry need not exist.
func (ts *tiers) hasRuleWithID(later *algorithm.Rule, id algorithm.RuleID, entry entity) bool {
	e := entry
	if later.Tier != "" {
		e = ts.byName[later.Tier]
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
