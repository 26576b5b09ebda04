package consequence

import "github.com/ringlimit/ringlimit/internal/rules"

// OnlyDomains is the warning about a ban in a cluster that has no rules except Envoy's.
const OnlyDomains = "the cluster has only Envoy domains, and bans do not apply to their descriptors; " +
	"give the domain a descriptor with that value and requests_per_unit: 0 instead"

// BanWarnings returns the warnings that apply to every ban in a cluster with these rules.
func BanWarnings(set *rules.Set) []string {
	if len(set.Tiers()) > 0 || len(set.Domains()) == 0 {
		return nil
	}
	for rule := range set.Rules() {
		if rule.Tier == "" { // a client's own rule
			return nil
		}
	}
	return []string{OnlyDomains}
}
