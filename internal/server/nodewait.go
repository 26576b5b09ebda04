package server

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Acquire implements backend.Node.
func (p *NodeProxy) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	n, ticket, err := p.admit(ctx, len(w.Checks))
	if err != nil {
		return wait.Answer{}, err
	}
	if w.IsOpen {
		p.queue.Leave(ticket) // it sleeps for most of its time, and would keep checks out for seconds
	} else {
		defer p.queue.Leave(ticket)
	}
	answer, err := n.Acquire(p.checkContext(ctx, ticket), w)
	return answer, translateLeft(err)
}

// Pause implements backend.Node. It is never shed, because it takes load away.
func (p *NodeProxy) Pause(ctx context.Context, checks []limit.Request, d time.Duration) error {
	n, err := p.get()
	if err != nil {
		return err
	}
	return translateLeft(n.Pause(ctx, checks, d))
}
