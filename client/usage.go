package client

import (
	"cmp"
	"context"

	"google.golang.org/grpc/codes"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

const usageMethod = "/ringlimit.v1.Usage/GetUsage"

// Usage reports what a client has used of its limits on all routes, as ringlimit.Node.Usage does. The token
// needs the permission check. It is safe to retry after any error.
func (c *Client) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	keytext.FitRequest(&req)
	if err := validateQuery(req); err != nil {
		return limit.Usage{}, err
	}
	answer, err := c.callAnyNode(ctx, usageMethod, wire.AppendUsageRequest(nil, &req))
	if err != nil {
		return limit.Usage{}, err
	}
	usage, err := wire.ReadUsage(answer)
	if err != nil {
		return limit.Usage{}, &NodeError{codes.Internal, err.Error()}
	}
	return usage, nil
}

// validateQuery validates a request that may have an account in place of a key.
func validateQuery(req limit.Request) error {
	if err := requests.ValidateQuery(&req); err != nil {
		return err
	}
	req.Key = cmp.Or(req.Key, "-")
	return prepare(&req)
}
