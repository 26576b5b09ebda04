package node

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

// Wait returns nil once req is admitted and its turn has come.
func (n *Node) Wait(ctx context.Context, req limit.Request) error {
	return n.waiting.Admit(ctx, req)
}

// sleep ends early if the node leaves.
func (n *Node) sleep(ctx context.Context, d time.Duration) error {
	return timing.SleepUnless(ctx, d, n.life.Closing(), forward.ErrLeft)
}
