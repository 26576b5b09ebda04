package match

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// WithNumbers returns the same as [CompileCallerLimit], but is several times faster. The limit l may differ from the
// limit that c was compiled from only in Limit, Burst, Estimate and NominalLimit.
func (c *CallerRule) WithNumbers(l limit.CallerLimit) (*CallerRule, error) {
	like := c.Rule()
	d := c.asRead()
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

	tier := c.tier
	tier.limits = []algorithm.Rule{limitOf(&d, schema.EntityName{Kind: schema.TierEntity, Name: counter.CallerTier})}
	return newCallerRule(tier, &l), nil
}

// asRead returns the rule in the form from which rules are compiled.
func (c *CallerRule) asRead() schema.Rule {
	r := c.Rule()
	return schema.Rule{
		Name: r.Name, By: c.tier.rules[0].by, Spec: r.Spec, Limit: r,
		OnFailure: r.OnFailure, Jitter: r.Jitter, Estimate: r.Estimate, Shadow: r.Shadow,
	}
}

// claimedOrigin returns the tier's origin for a request with a claimed key. Only such requests have a backstop, which
// would double the size of every customer's rule, so the first of them compiles it.
func (c *CallerRule) claimedOrigin() *origin {
	known := c.withBackstop.Load()
	if known != nil {
		return known
	}
	d := c.asRead()
	whole := &origin{stems: c.tier.stems}
	backstop := addressLimitOf(&d, schema.EntityName{Kind: schema.TierEntity, Name: counter.CallerTier})
	if backstop != nil {
		backstop.rule.Name += addressSuffix
		markAsCallers(&backstop.rule)
		whole.byAddress = []*addressLimit{backstop}
	}
	c.withBackstop.CompareAndSwap(nil, whole)
	return c.withBackstop.Load()
}
