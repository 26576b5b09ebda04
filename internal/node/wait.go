package node

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Wait returns nil once req is admitted and its turn has come. Retries need no budget: a caller
// sleeps for as long as it is told, and longer each time.
func (n *Node) Wait(ctx context.Context, req limit.Request) error {
	peek := req
	peek.Peek = true
	return wait.Caller{
		Check: func() (limit.Verdict, error) { return n.Check(ctx, req) },
		Sleep: func(d time.Duration) error { return wait.SleepUnless(ctx, d, n.life.Closing(), forward.ErrLeft) },
	}.Admitted(ctx, func() (limit.Verdict, error) { return n.Check(ctx, peek) })
}
