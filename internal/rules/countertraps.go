package rules

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// counterUse is a tier's rule that has a `counter`.
type counterUse struct {
	tier entity
	rule *rule
}

// counterTraps warns of tiers whose rules have the same `counter` but cannot keep usage across a change
// of tier. It compares each rule with the first one that has its counter. If only is not empty, it
// returns just the warnings that involve that tier.
func (ts *tiers) counterTraps(only string) (warnings []string) {
	firstUses := map[string]counterUse{}
	for _, name := range ts.names {
		tier := ts.byName[name]
		for _, r := range tier.rules {
			if r.counterName() == "" {
				continue
			}
			use := counterUse{tier, r}
			first, seen := firstUses[r.shared.Name]
			if !seen {
				firstUses[r.shared.Name] = use
				continue
			}
			involved := only == "" || only == name || only == first.tier.tierName()
			if text := use.mismatch(first); involved && text != "" {
				warnings = append(warnings, fmt.Sprintf("%s: the rule %q has the same counter as the rule %q of the tier %s, but %s",
					schema.Label(EntityName{Kind: TierEntity, Name: name}), r.name, first.rule.name, first.tier.tierName(), text))
			}
		}
	}
	return warnings
}

// mismatch says how two rules with the same `counter` differ, or returns "".
func (u counterUse) mismatch(other counterUse) string {
	a, b := &u.tier.limits[u.rule.index], &other.tier.limits[other.rule.index]
	switch {
	case u.rule.shared.Stem != other.rule.shared.Stem:
		return "another algorithm or by, so they count separately; give them the same algorithm, and the same by in the same order"
	case lengthOf(a.Spec) != lengthOf(b.Spec):
		return "another window, so the shorter window erases the usage of the longer one; give them the same window, or different counters"
	}
	return ""
}
