package limiter

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// pollEvery is the time between two checks if nobody knows how long the wait will be. A turn in a leaky bucket is taken only if
// it is that near, because it cannot be given back.
const pollEvery = 50 * time.Millisecond

// A poller is the [wait.Acquirer] of a program's wrapper that has only Check and Refund. Its waiters leave no claims.
type poller struct{ checker front.Checker }

func (p poller) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	if len(w.Checks) > 1 {
		return wait.Answer{}, p.errCannot("wait for several limits at once")
	}
	var holds limit.Holds
	req := plainCheck(&w, 0)
	req.MaxDelay = pollEvery
	if w.Holds {
		req.Holds = &holds
	}
	isFree := free.Prepare(&req)
	v, err := p.checker.Check(ctx, req)
	if isFree {
		free.Allow(&v)
	}
	answer := wait.Answer{Verdict: v, Hold: holds.Hold()}
	switch {
	case v.Allowed && req.Limit.Algorithm == limit.LeakyBucket: // its turns must stay in order
	case v.Allowed:
		answer.Width = int(min(v.Remaining/max(req.Cost, 1), wait.MostOpen))
	case verdicts.HasWait(&v):
		answer.RetryIn = max(v.RetryAfter, time.Millisecond)
		answer.IsFinal = w.MaxWait != 0 && v.RetryAfter >= w.MaxWait
	case verdicts.WaitsForHolds(v.Reason) || v.Reason == limit.Unavailable:
		answer.RetryIn = pollEvery
		answer.IsFinal = w.MaxWait < 0
	default:
		answer.IsFinal = true
	}
	return answer, err
}

func (p poller) Pause(context.Context, []limit.Request, time.Duration) error {
	return p.errCannot("pause a limit")
}

func (p poller) errCannot(what string) error {
	return fmt.Errorf("limiter: %T cannot %s; let it embed the node or the client that it wraps", p.checker, what)
}

// plainCheck returns the ordinary check that takes the whole cost from one of a waiter's limits. It lacks its Holds.
func plainCheck(w *wait.Waiter, i int) limit.Request {
	req := w.Checks[i]
	l := *req.Limit
	req.Limit = &l
	if !w.FallsBack && l.OnFailure == limit.FailLocal {
		l.OnFailure = limit.FailDeny
	}
	if l.Algorithm == limit.Concurrency {
		return req
	}
	if l.Estimate > 0 || len(w.Checks) == 1 {
		req.Cost = cmp.Or(req.Cost, w.Cost)
	}
	if w.Holds {
		req.Cost = cmp.Or(req.Cost, l.Estimate)
		if req.Cost > 0 {
			l.Estimate = max(l.Estimate, limit.DefaultEstimate) // a check holds units only of a limit with an estimate
		}
	}
	return req
}
