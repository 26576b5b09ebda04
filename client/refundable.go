package client

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/refundable"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// checkRefundable is Check for a request that has Holds and may be refunded; see package refundable.
func (c *Client) checkRefundable(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	holdsAll, err := c.holdsRefundable(ctx, req)
	if err != nil {
		return limit.Verdict{}, err
	}
	if holdsAll {
		req.AsRuled = false
		req.Cost = requests.Units(&req)
	}
	return req.Holds.Collect(c.Reserve(ctx, req))
}

// holdsRefundable reports whether a refundable request should be held instead of charged.
// A node can be asked only to hold all limits of a request, so all of them must suit a hold. To learn which rules
// apply, the client has to peek.
func (c *Client) holdsRefundable(ctx context.Context, req limit.Request) (bool, error) {
	if req.Peek || req.Estimate > 0 || requests.IsShadow(&req) {
		return false, nil
	}
	if l := req.Limit; l != nil {
		fitted := *l
		requests.FitLimit(&fitted)
		spec := limit.Spec{Algorithm: requests.EffectiveAlgorithm(l), Limit: l.Limit, Window: l.Window, Calendar: l.Calendar, Burst: fitted.Burst}
		return l.Estimate == 0 && refundable.Suits(&spec), nil
	}
	req.Peek = true
	req.MaxDelay = 0
	v, err := c.call(ctx, &req, check)
	if err != nil {
		return false, err
	}
	limits := verdicts.Limits(&v)
	needsHold := func(l limit.Verdict) bool { return !l.Rule.Shadow && !algorithm.RuleOf(l.Rule).Holds() }
	return !slices.ContainsFunc(limits, forbidsHold) && slices.ContainsFunc(limits, needsHold), nil
}

// forbidsHold reports whether a limit would be harmed by a hold, or would be charged in spite of it.
func forbidsHold(l limit.Verdict) bool {
	switch {
	case l.Rule == nil:
		return true
	case l.Rule.Algorithm == limit.Concurrency:
		return false
	}
	return l.Rule.Estimate > 0 || l.Rule.PerRequest || !refundable.Suits(&l.Rule.Spec)
}
