package live

import (
	"bytes"
	"encoding/json"
	"maps"
	"math/bits"
	"slices"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// maxUncertainRules bounds the search for the rules that an operator has deleted, which takes exponential time.
const maxUncertainRules = 8

// additions are the tiers, and the rules within tiers, that a node was started with and that the cluster does not
// have yet. The node enforces them on top of the cluster's rules, so that the first replica of a new release has the
// limits for its new code. They are never stored or sent to other nodes, so they end with the node.
//
// Additions only ever shrink. Once the cluster has had a tier or rule, the cluster decides about it, and a later
// deletion takes effect on this node too.
type additions map[rules.EntityName]*configuredTier

// newAdditions starts with all tiers of c. The first call of bodies drops those that add nothing.
func newAdditions(c *configured) additions {
	a := additions{}
	for _, tier := range c.set.Tiers() {
		name := rules.EntityName{Kind: rules.TierEntity, Name: tier}
		body, _ := c.set.Entity(name)
		all := splitTier(body)
		a[name] = &configuredTier{sum: c.said(name), all: all, added: slices.Clone(all)}
	}
	return a
}

// dropEdited drops the tiers that differ in c. A running node writes such an edit to the cluster at once.
func (a additions) dropEdited(c *configured) {
	maps.DeleteFunc(a, func(name rules.EntityName, t *configuredTier) bool { return !bytes.Equal(t.sum, c.said(name)) })
}

// bodies returns the tiers that this node enforces in place of those among the entries. It drops the tiers that
// have nothing left to add.
func (a additions) bodies(entries *entryMap) map[rules.EntityName][]byte {
	if _, tracked := entries.Find(trackedRecord); !tracked {
		return nil // without file records, a missing rule may as well be a deleted one
	}
	bodies := map[rules.EntityName][]byte{}
	for name, t := range a {
		active, written := entries.Find(name)
		record := entries.Get(fileRecord(name)).Body
		switch {
		case bytes.Equal(record, t.sum):
			delete(a, name)
		case active.Body != nil:
			have := splitTier(active.Body)
			t.compare(have, record)
			if len(t.added) == 0 {
				delete(a, name)
				continue
			}
			bodies[name] = joinTier(slices.Concat(have, t.added))
		case written && (t.existed || record != nil): // somebody has deleted the tier
			delete(a, name)
		case record == nil:
			bodies[name] = joinTier(t.added)
		}
	}
	maps.DeleteFunc(bodies, func(name rules.EntityName, body []byte) bool { return !a[name].worksAlone(name, body) })
	return bodies
}

// configuredTier is a tier of the configured rules that may add something.
type configuredTier struct {
	sum     []byte     // its file record, once it is applied
	all     []tierRule // as configured
	added   []tierRule // those that the cluster has not had yet
	existed bool       // the cluster has had the tier
}

// compare drops the added rules that the cluster has now, or that an operator has deleted from it.
func (t *configuredTier) compare(active []tierRule, record []byte) {
	t.existed = true
	t.added = withoutRules(t.added, active)
	changedAtRunTime := record != nil && !bytes.Equal(record, textSum(joinTier(active)))
	if changedAtRunTime && len(t.added) <= maxUncertainRules {
		t.added = t.addedSince(record)
	}
}

// addedSince returns the added rules that the previous configured rules did not have. Only a hash of those is
// recorded, so it looks for the rules without which the tier has that hash. If the tier differs in other ways too,
// it finds none, and returns all added rules: the deploy is about to replace the operator's version anyway.
func (t *configuredTier) addedSince(record []byte) []tierRule {
	for subset := range uint(1) << len(t.added) {
		candidates := make([]tierRule, 0, bits.OnesCount(subset))
		for i, r := range t.added {
			if subset&(1<<i) != 0 {
				candidates = append(candidates, r)
			}
		}
		previous := joinTier(withoutRules(t.all, candidates))
		if bytes.Equal(textSum(previous), record) {
			return candidates
		}
	}
	return t.added
}

// worksAlone reports whether one node can enforce body, the tier with its added rules. The added rules may conflict
// with the cluster's rules, and the owner of a counter needs a global rule itself to borrow from other regions.
func (t *configuredTier) worksAlone(name rules.EntityName, body []byte) bool {
	if slices.ContainsFunc(t.added, func(r tierRule) bool { return r.global }) {
		return false
	}
	_, err := new(rules.Set).With(map[rules.EntityName][]byte{name: body})
	return err == nil
}

// tierRule is one rule in the canonical body of a tier.
type tierRule struct {
	name   string
	global bool
	text   []byte
}

// splitTier returns the rules in the canonical body of a tier.
func splitTier(body []byte) []tierRule {
	var tier struct{ Rules []json.RawMessage }
	_ = json.Unmarshal(body, &tier) // the store ignores a tier that it cannot read, so that tier has no rules
	list := make([]tierRule, len(tier.Rules))
	for i, text := range tier.Rules {
		var fields struct{ Name, Scope string }
		_ = json.Unmarshal(text, &fields)
		list[i] = tierRule{name: fields.Name, global: fields.Scope == "global", text: text}
	}
	return list
}

// joinTier is the inverse of splitTier.
func joinTier(list []tierRule) []byte {
	return schema.JoinTier(each.Map(list, func(r tierRule) []byte { return r.text })...)
}

// withoutRules returns the rules of list whose names are not among others.
func withoutRules(list, others []tierRule) []tierRule {
	names := make(map[string]bool, len(others))
	for _, r := range others {
		names[r.name] = true
	}
	return slices.DeleteFunc(slices.Clone(list), func(r tierRule) bool { return names[r.name] })
}
