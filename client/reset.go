package client

import (
	"context"

	"google.golang.org/grpc/codes"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

const resetMethod = "/ringlimit.v1.Resets/Reset"

// Reset gives a client its whole quota back, as ringlimit.Node.Reset does. If req.Route is empty, it covers
// all routes. If rule is not empty, it covers only that rule. The token needs the permission refund. It is
// safe to retry after any error.
func (c *Client) Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error) {
	if req.Peek {
		return limit.ResetResult{}, &limit.InputError{Field: "peek", Problem: "is not supported by a reset; leave it out"}
	}
	keytext.FitRequest(&req)
	validated := req
	if req.Key == "" && rule != "" {
		validated.Key = "-" // only the node knows whether the rule needs a key
	}
	if err := validateQuery(validated); err != nil {
		return limit.ResetResult{}, err
	}
	return c.reset(ctx, wire.AppendReset(nil, req, rule))
}

// ResetDescriptors is [Client.Reset] for the counters of Envoy's descriptors. Write each descriptor like
// plan=free,user=ann, with double quotes around a pair that contains a comma.
func (c *Client) ResetDescriptors(ctx context.Context, domain string, descriptors ...string) (limit.ResetResult, error) {
	return c.reset(ctx, wire.AppendResetDescriptors(nil, domain, descriptors))
}

func (c *Client) reset(ctx context.Context, ask wire.Out) (limit.ResetResult, error) {
	answer, err := c.callAnyNode(ctx, resetMethod, ask)
	if err != nil {
		return limit.ResetResult{}, err
	}
	result, err := wire.ReadResetResult(answer)
	if err != nil {
		return limit.ResetResult{}, &NodeError{codes.Internal, err.Error()}
	}
	return result, nil
}
