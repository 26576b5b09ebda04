package client

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// RefundCharged refunds what an earlier Check or Wait of req charged, to the limits that were charged.
// The argument checked is the verdict of that call. Call RefundCharged when a request was allowed but
// its work was not done.
//
// You do not need to inspect the verdict first. Nothing is refunded or sent for a denial or a peek. For
// a partial refund, set req.Cost to less than the cost of the check.
//
// Like [Client.Refund], it is never retried, and it returns the same errors.
func (c *Client) RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error) {
	keytext.FitRequest(&req)
	charged := verdicts.Charged(&checked)
	switch {
	case req.Peek || len(charged) == 0:
		return limit.Verdict{Allowed: true}, nil
	case len(charged) == max(1, len(checked.Limits())):
		return c.Refund(ctx, req)
	}
	return c.call(ctx, &req, kind{refund: true, only: charged})
}

// Refund refunds req.Cost to each limit of the request, whether or not an earlier check charged that
// limit. Use [Client.RefundCharged] to refund only what was charged.
//
// The refund is never retried. If it may have arrived but no reply came, the error is a
// *[limit.RefundError]. Do not retry after that error, because some limits could be refunded twice.
// Any other error means that nothing was refunded.
func (c *Client) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return c.call(ctx, &req, kind{refund: true})
}
