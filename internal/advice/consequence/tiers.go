package consequence

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// describeTiers describes what happens to the members of the changed tiers. The rules of the default tier apply in
// all tiers, so a change of that tier makes it look at all of them.
func (c *change) describeTiers(changed map[string]bool) {
	if len(changed) == 0 {
		return
	}
	for _, tier := range c.before.Tiers() {
		if changed[tier] || changed[rules.DefaultTier] {
			name := rules.EntityName{Kind: rules.TierEntity, Name: tier}
			c.add(subject{EntityName: name}, c.compareTier(name))
		}
	}
}

func (c *change) compareTier(name rules.EntityName) (found findings) {
	member := caller{key: unlisted, tier: name.Name, account: unlisted}
	_, remains := c.after.Entity(name)
	switch {
	case name.Name == rules.DefaultTier:
		member.tier = ""
	case !remains:
		return findings{effects: []string{"checks that name this tier get an error"}}
	}
	before := c.prober.limitsOf(c.before, member)
	after := c.prober.limitsOf(c.after, member)
	quotas := compareQuotas(before, after)
	for _, rule := range quotas.lost {
		found.warnings = append(found.warnings, fmt.Sprintf("all keys in the tier lose the quota %q", rule))
	}
	for _, r := range quotas.replaced {
		found.warnings = append(found.warnings, fmt.Sprintf(
			"%s, so everybody's usage starts again at zero; usage is kept only while a rule has the same name (or counter), algorithm and by", r))
	}
	found.effects = describeLimits(before, after, quotas.added, func(string) ending { return ending{} })
	return found
}
