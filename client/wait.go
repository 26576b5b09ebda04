package client

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Wait is like [Client.Check], but while req is denied it sleeps for the verdict's RetryAfter and
// tries again. Unless the rule disables jitter, Wait adds a random delay, so that callers that were
// denied together do not retry together. The range of that delay doubles with each denial, because
// repeated denials mean that more callers are waiting than the limit allows.
//
// Callers of one Client that wait with the same request, apart from its cost, are served in order. Only the
// first of them tries again, and it adds little random delay while others wait behind it.
//
// Wait returns the denial immediately, with a nil error, in these cases:
//
//   - Waiting cannot help, because the cost exceeds the limit, or because the owner is
//     unreachable and the rule fails closed. Callers that are already waiting sit out such a failure.
//   - The deadline of ctx comes before the request could be allowed.
//
// Wait returns an error for a concurrency limit in req.Limit, unless req has Holds to keep the slot in.
//
// If a leaky bucket allows the request with a delay, Wait also waits for that delay, and the returned
// verdict has no Delay left.
//
// If ctx ends or the client is closed during the wait, Wait returns that error and the last verdict.
// A later caller of this Client with the same request gets the unused turn.
// Any error from Check ends the wait, because a call that may have been counted is never retried.
//
// If the request's turn would come too late for the deadline of ctx, Wait immediately returns
// [context.DeadlineExceeded], and leaves the turn to another caller. A turn is too late if it leaves less than
// a tenth of the remaining time, and less than a second. In the rare case that the turn was taken anyway, the
// verdict is allowed; see [limit.Request].MaxDelay.
func (c *Client) Wait(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return wait.Caller{
		Request:  req,
		Check:    c.Check,
		Sleep:    c.sleep,
		Lines:    &c.waiting,
		BacksOff: true,
	}.Wait(ctx)
}

// sleep says what has ended it too soon.
func (c *Client) sleep(ctx context.Context, d time.Duration) error {
	return wait.SleepUnless(ctx, d, c.ctx.Done(), ErrClosed)
}
