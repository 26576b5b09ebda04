package server

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/limit"
)

// Usage implements backend.Node.
func (p *NodeProxy) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	n, err := p.get()
	if err != nil {
		return limit.Usage{}, err
	}
	usage, err := n.Usage(ctx, req)
	return usage, translateLeft(err)
}

// SearchUsage implements backend.Node.
func (p *NodeProxy) SearchUsage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	n, err := p.get()
	if err != nil {
		return limit.Usage{}, err
	}
	usage, err := n.SearchUsage(ctx, req)
	return usage, translateLeft(err)
}

// ResetWith implements backend.Node.
func (p *NodeProxy) ResetWith(ctx context.Context, req backend.ResetRequest) (limit.ResetResult, error) {
	n, err := p.get()
	if err != nil {
		return limit.ResetResult{}, err
	}
	result, err := n.ResetWith(ctx, req)
	return result, translateLeft(err)
}
