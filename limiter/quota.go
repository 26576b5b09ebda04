package limiter

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/limit"
)

// Quota reports how much of the policy the client with the given key has used, and counts nothing. The key is the
// same as for [Policy.Allow]. If the owner of the counter does not answer, Quota returns an error, whatever [OnFailure]
// says. It is safe to retry.
//
// If the policy has the option [Number] or [BillingDay], Quota needs the client's values:
//
//	quota, err := api.WithLimit(plan.Requests).WithBillingDay(customer.BillingDay).Quota(ctx, customer.ID)
func (p *Policy) Quota(ctx context.Context, key string) (limit.Quota, error) {
	if err := p.checkQuotaIsKnown(); err != nil {
		return limit.Quota{}, err
	}
	req := p.request(key, 0)
	req.Literal = true // as in a check
	usage, err := p.limiter.backend.Usage(ctx, req)
	if err != nil {
		return limit.Quota{}, err
	}
	if len(usage.Limits) == 0 { // a program's own checker may report none
		return limit.Quota{}, fmt.Errorf("limiter: the limit %q: no usage was reported", p.limit.Name)
	}
	own := usage.Limits[0]
	return limit.Quota{Used: own.Used + own.Over, Limit: own.Limit, Remaining: own.Remaining, ResetAt: own.ResetAt}, nil
}

// checkQuotaIsKnown returns an error if Quota cannot ask, or would report other values than the policy's handler applies.
func (p *Policy) checkQuotaIsKnown() error {
	switch {
	case p.limiter.backend.Usage == nil:
		return fmt.Errorf("limiter: cannot report the limit %q, because %T has no method Usage", p.limit.Name, p.limiter.backend.Checker)
	case p.lacksNumber():
		return fmt.Errorf("limiter: the limit %q has the option Number, so call WithLimit before Quota", p.limit.Name)
	case p.lacksBillingDay():
		return fmt.Errorf("limiter: the limit %q has the option BillingDay, so call WithBillingDay before Quota", p.limit.Name)
	}
	return nil
}
