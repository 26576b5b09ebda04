package rules

import "github.com/ringlimit/ringlimit/limit"

// WithNumbers returns the same as [CompileCallerLimit], but is several times faster. The limit l may differ from the
// limit that c was compiled from only in Limit, Burst and Estimate.
func (c *CallerRule) WithNumbers(l limit.CallerLimit) (*CallerRule, error) {
	like := c.Rule()
	d := ruleDraft{name: like.Name, by: byClientOnly, spec: like.Spec, onFailure: like.OnFailure, jitter: like.Jitter, estimate: l.Estimate}
	d.spec.Algorithm = l.Algorithm // like may be an exact log
	d.spec.Limit = l.Limit
	d.spec.Burst = l.Burst
	var err error
	d.rule, err = like.WithSpec(d.spec)
	needsChecks := l.Estimate != like.Estimate || l.Limit == 0
	if err != nil || needsChecks {
		return CompileCallerLimit(l)
	}

	name := EntityName{TierEntity, callerCounters}
	tier := c.tier
	tier.limits = []limit.Rule{d.limit(name)}
	tier.origin = &origin{counterPrefixes: c.tier.counterPrefixes}
	if backstop := d.addressLimit(name); backstop != nil {
		backstop.rule.Name += addressSuffix
		tier.byAddress = []*addressLimit{backstop}
	}
	return newCallerRule(tier, &l), nil
}
