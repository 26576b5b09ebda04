package ringlimittest

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// acquirer implements wait.Acquirer with the clock of a Limiter.
type acquirer struct{ limiter *Limiter }

// Acquire advances the time until the waiter is allowed or has to give up. Time does not free a slot of a concurrency
// limit, so for a slot it waits until another goroutine settles a hold.
func (a acquirer) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	l := a.limiter
	w.IsOpen = false
	for ctx.Err() == nil {
		settled := l.nextSettle()
		answer, err := l.engine.Acquire(ctx, w)
		if err != nil || answer.Verdict.Allowed || answer.IsFinal {
			return answer, err
		}
		w.Ticket = answer.Ticket
		if needsSlot(&answer.Verdict) {
			select {
			case <-settled:
			case <-ctx.Done():
			}
			continue
		}
		step := max(answer.Verdict.RetryAfter, answer.RetryIn, time.Millisecond)
		l.Advance(step)
		if w.MaxWait > 0 {
			w.MaxWait = max(w.MaxWait-step, 1)
		}
	}
	return wait.Answer{}, ctx.Err()
}

func needsSlot(v *limit.Verdict) bool {
	return v.Reason == limit.InUse && v.Rule.Algorithm == limit.Concurrency
}

func (a acquirer) Pause(ctx context.Context, checks []limit.Request, d time.Duration) error {
	return a.limiter.engine.Pause(ctx, checks, d)
}
