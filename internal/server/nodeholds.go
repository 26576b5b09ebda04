package server

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/limit"
)

// Reserve implements backend.Node.
func (p *NodeProxy) Reserve(ctx context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	n, err := p.get()
	if err != nil {
		return nil, limit.Verdict{}, err
	}
	var ticket admission.Ticket
	if !req.Resume { // a resumed request is already running
		if v, ok := p.skipQueue(&req); ok {
			return nil, v, nil
		}
		_, ticket, err = p.admit(ctx, 1)
		if err != nil {
			v, err := notAdmitted(n, &req, err)
			return nil, v, err
		}
		defer p.queue.Leave(ticket)
	}
	h, v, err := n.Reserve(p.checkContext(ctx, ticket), req)
	return h, v, translateLeft(err)
}

// Keep implements backend.Node. The node exists, because it has created the hold.
func (p *NodeProxy) Keep(h *limit.Hold, ttl time.Duration) (id string) {
	return p.current.Load().Keep(h, ttl)
}

// Settle implements backend.Node.
func (p *NodeProxy) Settle(ctx context.Context, id string, cost int64) error {
	n, err := p.get()
	if err != nil {
		return err
	}
	return translateLeft(n.Settle(ctx, id, cost))
}

// Renew implements backend.Node.
func (p *NodeProxy) Renew(ctx context.Context, ids []string, ttl time.Duration) (unknown []string, err error) {
	return onNode(p, func(n *node.Node) ([]string, error) { return n.Renew(ctx, ids, ttl) })
}
