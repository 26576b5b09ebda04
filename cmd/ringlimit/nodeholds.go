package main

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
)

// Without these methods the servers would take no holds.
var _ front.Keeper = (*nodeProxy)(nil)

// Reserve implements front.Reserver.
func (p *nodeProxy) Reserve(ctx context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	n, err := p.get()
	if err != nil {
		return nil, limit.Verdict{}, err
	}
	h, v, err := n.Reserve(ctx, req)
	return h, v, translateLeft(err)
}

// Keep implements front.Keeper. The hold has come from the node, so there is one.
func (p *nodeProxy) Keep(h *limit.Hold, ttl time.Duration) (id string) {
	return p.current.Load().Keep(h, ttl)
}

// Settle implements front.Keeper.
func (p *nodeProxy) Settle(ctx context.Context, id string, cost int64) error {
	n, err := p.get()
	if err != nil {
		return err
	}
	return translateLeft(n.Settle(ctx, id, cost))
}

// Renew implements front.Keeper.
func (p *nodeProxy) Renew(ctx context.Context, ids []string, ttl time.Duration) (unknown []string, err error) {
	n, err := p.get()
	if err != nil {
		return nil, err
	}
	unknown, err = n.Renew(ctx, ids, ttl)
	return unknown, translateLeft(err)
}
