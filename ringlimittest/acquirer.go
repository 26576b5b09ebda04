package ringlimittest

import (
	"cmp"
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// acquirer implements wait.Acquirer with the clock of a Limiter.
type acquirer struct{ limiter *Limiter }

// Acquire advances the time until the waiter is allowed or has to give up. Time does not free a slot of a concurrency
// limit, so for a slot it waits until another goroutine settles a hold.
func (a acquirer) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	l := a.limiter
	defer a.wakeOthers()
	for {
		freed := l.nextFreed()
		attempt, err := l.waiters.NewAttempt(&w, l.Now().UnixNano())
		if err != nil {
			return wait.Answer{}, err
		}
		answer, _, err := attempt.Step(ctx, l.Now().UnixNano())
		if err != nil || answer.Verdict.Allowed || answer.IsFinal {
			return answer, err
		}
		w.Ticket = answer.Ticket
		passed := a.await(ctx, &answer, freed)
		if ctx.Err() != nil {
			attempt.Withdraw(ctx, l.Now().UnixNano())
			return wait.Answer{}, ctx.Err()
		}
		if w.MaxWait > 0 {
			w.MaxWait = cmp.Or(w.MaxWait-passed, -1)
		}
	}
}

// await waits as a denial requires, and returns by how much it has advanced the time.
func (a acquirer) await(ctx context.Context, denied *wait.Answer, freed <-chan struct{}) time.Duration {
	if needsSlot(&denied.Verdict) {
		select {
		case <-freed:
		case <-ctx.Done():
		}
		return 0
	}
	step := max(denied.Verdict.RetryAfter, denied.RetryIn)
	_ = a.limiter.Sleep(ctx, step) // the caller looks at ctx
	return step
}

// wakeOthers is for a waiter that leaves the line, and whose claim may have kept others from a slot.
func (a acquirer) wakeOthers() {
	a.limiter.mu.Lock()
	defer a.limiter.mu.Unlock()
	a.limiter.announceFreed()
}

func needsSlot(v *limit.Verdict) bool {
	return v.Reason == limit.InUse && v.Rule.Algorithm == limit.Concurrency
}

func (a acquirer) Pause(ctx context.Context, checks []limit.Request, d time.Duration) error {
	return a.limiter.waiters.Pause(ctx, checks, d)
}
