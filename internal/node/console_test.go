package node

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

// In tests, a Node has the methods of its Console, as a node of package ringlimit does. The servers look for them.

func (n *Node) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return Console(n).Usage(ctx, req)
}

func (n *Node) Lookup(ctx context.Context, req limit.Request) (status.Lookup, error) {
	return Console(n).Lookup(ctx, req)
}

func (n *Node) FindCustomer(ctx context.Context, subject status.Subject, req limit.Request) (status.Lookup, error) {
	return Console(n).FindCustomer(ctx, subject, req)
}

func (n *Node) ListUsage(ctx context.Context, list usage.Lister, filter status.CounterFilter, visit func([]status.Counter, float64) error) error {
	return Console(n).ListUsage(ctx, list, filter, visit)
}

func (n *Node) Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error) {
	return Console(n).Reset(ctx, req, rule)
}

func (n *Node) ResetDescriptors(ctx context.Context, domain string, descriptors ...string) (limit.ResetResult, error) {
	return Console(n).ResetDescriptors(ctx, domain, descriptors...)
}

func (n *Node) ResetCustomer(ctx context.Context, req status.ResetRequest) (status.ResetReport, error) {
	return Console(n).ResetCustomer(ctx, req)
}
