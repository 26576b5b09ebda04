package client

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

// Wait is like [Client.Check], but waits until req is allowed. The callers of all processes wait in one line, in which
// processes take turns. Callers of one Client that wait with the same request, apart from its cost, are served in order.
//
// Wait returns the denial immediately, with a nil error, in these cases:
//
//   - Waiting cannot help, because the cost exceeds the limit, or because the client is banned.
//   - The deadline of ctx comes before the request could be allowed.
//
// Wait returns an error for a concurrency limit in req.Limit, unless req has Holds to keep the slot in.
//
// If a leaky bucket allows the request with a delay, Wait also waits for that delay, and the returned
// verdict has no Delay left. If the request's turn would come after the deadline of ctx, Wait immediately returns
// [context.DeadlineExceeded], and leaves the turn to another caller.
//
// If ctx ends or the client is closed during the wait, Wait returns that error and the last verdict.
// While no node answers, Wait keeps trying, unless Config.FailFast is set. A request whose answer was lost may then
// be counted twice. Any other error ends the wait.
func (c *Client) Wait(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return c.waiting.WaitFor(ctx, req)
}

// sleep says what has ended it too soon.
func (c *Client) sleep(ctx context.Context, d time.Duration) error {
	return timing.SleepUnless(ctx, d, c.ctx.Done(), ErrClosed)
}
