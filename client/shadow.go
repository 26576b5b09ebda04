package client

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// allowUnanswered returns the verdict and error of a check as they are, unless the check is a dry run that no node
// has answered. That request is allowed, and its entry in Limits has the reason Unavailable. A refused token stays
// an error, because the dry run would otherwise count nothing without anybody noticing.
func (c *Client) allowUnanswered(ctx context.Context, req *limit.Request, v limit.Verdict, err error) (limit.Verdict, error) {
	if err == nil || !requests.IsShadow(req) || !requests.IsOutage(err) || ctx.Err() != nil || c.cfg.FailFast {
		return v, err
	}
	rule := &algorithm.Rule{Tier: limit.CallerTier, Name: req.Limit.Name, Shadow: true}
	return limit.Combine([]limit.Verdict{{Rule: rule.Public(), Reason: limit.Unavailable}}), nil
}
