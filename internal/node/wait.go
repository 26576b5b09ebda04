package node

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Wait returns nil once req is admitted and its turn has come.
func (n *Node) Wait(ctx context.Context, req limit.Request) error {
	return wait.Caller{
		Request: req,
		Check:   n.Check,
		Lines:   &n.waiting,
		Sleep: func(ctx context.Context, d time.Duration) error {
			return wait.SleepUnless(ctx, d, n.life.Closing(), forward.ErrLeft)
		},
	}.Admitted(ctx)
}
