package engine

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/wait"
)

// Acquire answers one request of a waiter. It only sleeps, and an [Attempt] decides.
func (e *Engine) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	a, err := e.NewAttempt(&w, e.cfg.Now())
	if err != nil {
		return wait.Answer{}, err
	}
	open := e.cfg.Open
	size := openBytes(w.Checks, a.members)
	var bell <-chan struct{}
	if w.IsOpen {
		bell = open.enter(a.ticket.id, size)
	}
	if bell != nil {
		defer open.leave(a.ticket.id, size)
		a.KeepOpen(open)
	}
	answer, err := e.stepAndSleep(ctx, a, bell)
	isDecided := answer.Verdict.Allowed || answer.IsFinal
	if ctx.Err() != nil && !isDecided {
		a.Withdraw(ctx, e.cfg.Now())
		return wait.Answer{}, ctx.Err()
	}
	return answer, err
}

func (e *Engine) stepAndSleep(ctx context.Context, a *Attempt, bell <-chan struct{}) (wait.Answer, error) {
	for ctx.Err() == nil {
		answer, sleep, err := a.Step(ctx, e.cfg.Now())
		if err != nil || sleep == 0 {
			return answer, err
		}
		select {
		case <-time.After(sleep):
		case <-bell:
		case <-ctx.Done():
		}
		if e.cfg.Open.isOver() {
			return a.askAgain(0), nil
		}
	}
	return wait.Answer{}, ctx.Err()
}
