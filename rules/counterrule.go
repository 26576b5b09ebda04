package rules

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/limit"
)

// GlobalRuleOf returns the rule with scope: global that a counter belongs to, or nil. It goes by the counter's
// name, so it does not find a client's own rule if only the address of a request connects the client with its entry.
// Nor does it find a rule with `counter`, because the name does not tell which of several rules applies.
// idsByHash is a result of [Set.IDsByHash], which may come from an earlier Set.
func (s *Set) GlobalRuleOf(counter []byte, idsByHash map[string]string) *limit.Rule {
	of, rest, ok := cutEntity(counter)
	if !ok {
		return nil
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
		if e.limits[i].Scope == limit.ScopeGlobal && r.shared == nil && len(rest) >= n && string(rest[:n]) == r.nameParts {
			return s.versionFor(counter, &e.limits[i], idsByHash)
		}
	}
	return nil
}

// GlobalRuleWithID returns the rule with scope: global that has this ID and may charge this counter, or nil.
// idsByHash is as for [Set.GlobalRuleOf].
func (s *Set) GlobalRuleWithID(counter []byte, id limit.RuleID, idsByHash map[string]string) *limit.Rule {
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
func (s *Set) globalRuleNamedIn(counter []byte, id limit.RuleID, idsByHash map[string]string) *limit.Rule {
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

// SoleSharedRuleOf returns the rule with scope: global that charges a counter of rules with `counter`, or the
// counter that such a rule had before it had any `counter`. It returns nil unless the limit is the same in whichever
// tier the client is. idsByHash is as for [Set.GlobalRuleOf].
func (s *Set) SoleSharedRuleOf(counter []byte, idsByHash map[string]string) *limit.Rule {
	name := s.sharedNameOf(counter, idsByHash)
	if name == "" {
		return nil
	}
	var candidates []*limit.Rule
	inTiers := 0
	for _, tier := range s.tiers {
		for shared, r := range tier.sharedRules {
			inTiers++
			if shared.name == name {
				candidates = append(candidates, s.versionFor(counter, r, idsByHash))
			}
		}
	}
	if inTiers < s.index.sharedRules { // clients have such rules too
		client := clientOfCounter(counter)
		if client == "" {
			return nil
		}
		if e := s.clientNamed(client, idsByHash); e.exists() {
			for shared, r := range e.sharedRules {
				if shared.name == name {
					candidates = append(candidates, r)
				}
			}
		}
	}
	differs := func(r *limit.Rule) bool { return r.Scope != limit.ScopeGlobal || r.ID() != candidates[0].ID() }
	if len(candidates) == 0 || slices.ContainsFunc(candidates, differs) {
		return nil
	}
	return candidates[0]
}

// sharedNameOf returns the `counter` under which rules charge a counter, or "".
func (s *Set) sharedNameOf(counter []byte, idsByHash map[string]string) string {
	name, err := DescribeCounter(counter)
	if err != nil || name.ByAddress {
		return ""
	}
	if name.Shared {
		for _, tier := range s.tiers {
			if tier.sharesCounter(counter) {
				return name.Rule
			}
		}
		if s.clientNamed(clientOfCounter(counter), idsByHash).sharesCounter(counter) {
			return name.Rule
		}
		return ""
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
		if strings.HasPrefix(string(rest), r.nameParts) {
			return r.counterName()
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

// IDsByHash maps hashed names to the plain ids of the clients that have global rules of their own, overrides or
// a billing day. If names are hashed, it visits every client.
func (s *Set) IDsByHash() map[string]string {
	if s.namer == nil {
		return nil
	}
	isGlobal := func(r limit.Rule) bool { return r.Scope == limit.ScopeGlobal }
	ids := map[string]string{}
	for id, e := range s.clients.All() {
		if !strings.HasPrefix(id, HashedPrefix) && (e.hasTerms || slices.ContainsFunc(e.limits, isGlobal)) {
			ids[s.namer.Hash(id)] = id
		}
	}
	return ids
}
