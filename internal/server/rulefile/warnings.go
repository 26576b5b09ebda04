package rulefile

import (
	"encoding/json"

	"github.com/ringlimit/ringlimit/internal/rules"
)

const unlistedKeysWarning = `the tier "default" is missing or empty, so a key that is not listed under clients has no limit unless its request names a tier; ` +
	`give "default" a rule, or {name: all, unlimited: true} if that is intended`

// Warnings returns the warnings of the set, and those that apply only if the set is all that a cluster has.
func Warnings(set *rules.Set) []string {
	return append(set.Warnings(), omissions(set)...)
}

// omissions returns the warnings about what a complete rule file lacks.
func omissions(set *rules.Set) []string {
	if !hasDefaultRules(set) && hasTiersOrClients(set) {
		return []string{unlistedKeysWarning}
	}
	return nil
}

// hasDefaultRules counts unlimited and shadow rules too, because nobody writes those by accident.
func hasDefaultRules(set *rules.Set) bool {
	body, exists := set.TierJSON(rules.DefaultTier)
	var tier struct{ Rules []struct{} }
	return exists && json.Unmarshal(body, &tier) == nil && len(tier.Rules) > 0
}

func hasTiersOrClients(set *rules.Set) bool {
	for name := range set.Entities() {
		if name.Kind == rules.TierEntity || name.Kind == rules.ClientEntity {
			return true
		}
	}
	return false
}
