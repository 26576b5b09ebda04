package server

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

// Usage implements backend.Node.
func (p *NodeProxy) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return onNode(p, func(n *node.Node) (limit.Usage, error) { return n.Usage(ctx, req) })
}

// SearchUsage implements backend.Node.
func (p *NodeProxy) SearchUsage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return onNode(p, func(n *node.Node) (limit.Usage, error) { return n.SearchUsage(ctx, req) })
}

// ResetWith implements backend.Node.
func (p *NodeProxy) ResetWith(ctx context.Context, req backend.ResetRequest) (limit.ResetResult, error) {
	return onNode(p, func(n *node.Node) (limit.ResetResult, error) { return n.ResetWith(ctx, req) })
}
