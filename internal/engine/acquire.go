package engine

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// MostOpenLimits bounds the requests that a node keeps open. Each counts with the number of its limits.
const MostOpenLimits = 30_000

// openRequests counts the open requests of a node.
type openRequests struct {
	limits   atomic.Int64
	ending   sync.Once
	hasEnded chan struct{}
}

// enter reports whether a request with so many limits may stay open. If so, the caller must call leave.
func (o *openRequests) enter(limits int) bool {
	select {
	case <-o.hasEnded:
		return false
	default:
	}
	if o.limits.Add(int64(limits)) > MostOpenLimits {
		o.leave(limits)
		return false
	}
	return true
}

func (o *openRequests) leave(limits int) { o.limits.Add(-int64(limits)) }

// EndOpenRequests answers the open requests with "ask again", and keeps no more requests open. Their claims stay.
func (e *Engine) EndOpenRequests() {
	e.open.ending.Do(func() { close(e.open.hasEnded) })
}

// Acquire answers one request of a waiter. It only sleeps, and [Attempt] decides.
func (e *Engine) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	a, err := e.NewAttempt(&w, e.cfg.Now())
	if err != nil {
		return wait.Answer{}, err
	}
	a.isOpen = w.IsOpen && e.open.enter(len(a.members))
	if a.isOpen {
		defer e.open.leave(len(a.members))
	}
	for {
		answer, sleep, err := a.Step(ctx, e.cfg.Now())
		if err != nil || sleep == 0 {
			return answer, err
		}
		timer := time.NewTimer(sleep)
		select {
		case <-timer.C:
		case <-e.open.hasEnded:
			return a.askAgain(limit.Verdict{}, 0), nil
		case <-ctx.Done():
			return wait.Answer{}, ctx.Err()
		}
	}
}
