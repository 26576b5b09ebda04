package rules

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// WithNumbers returns the same as [CompileCallerLimit], but is several times faster. The limit l may differ from the
// limit that c was compiled from only in Limit, Burst, Estimate and NominalLimit.
func (c *CallerRule) WithNumbers(l limit.CallerLimit) (*CallerRule, error) {
	like := c.Rule()
	d := &schema.Rule{Name: like.Name, By: c.tier.rules[0].by, Spec: like.Spec, OnFailure: like.OnFailure, Jitter: like.Jitter, Estimate: l.Estimate}
	d.Shadow = like.Shadow
	d.Spec.Limit = l.Limit
	d.Spec.Burst = l.Burst
	d.Spec.Nominal = limit.Nominal{}
	d.Spec.BillingDay = 0 // newCallerRule applies it
	if algorithm.ProtectsNominal(like.Spec) {
		d.Spec.Durability = limit.DurabilityAuto
	}
	var err error
	d.Limit, err = like.WithSpec(d.Spec)
	needsChecks := l.Estimate != like.Estimate || l.Limit == 0 || l.NominalLimit != 0 && !hasValidNominal(&l)
	if err != nil || needsChecks {
		return CompileCallerLimit(l)
	}

	name := EntityName{Kind: TierEntity, Name: callerCounters}
	tier := c.tier
	tier.limits = []algorithm.Rule{limitOf(d, name)}
	tier.origin = &origin{counterPrefixes: c.tier.counterPrefixes}
	if backstop := addressLimitOf(d, name); backstop != nil {
		backstop.rule.Name += addressSuffix
		tier.byAddress = []*addressLimit{backstop}
	}
	return newCallerRule(tier, &l), nil
}
