package waiters

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/wait"
)

// Acquire answers one request of a waiter. It only sleeps, and an [Attempt] decides.
func (s *Service) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	a, err := s.NewAttempt(&w, s.steps.Now())
	if err != nil {
		return wait.Answer{}, err
	}
	open := s.open
	size := openBytes(w.Checks, a.members)
	var bell <-chan struct{}
	if w.IsOpen {
		bell = open.enter(a.ticket.id, size)
	}
	if bell != nil {
		defer open.leave(a.ticket.id, size)
		a.KeepOpen(open)
	}
	answer, err := s.stepAndSleep(ctx, a, bell)
	isDecided := answer.Verdict.Allowed || answer.IsFinal
	if ctx.Err() != nil && !isDecided {
		a.Withdraw(ctx, s.steps.Now())
		return wait.Answer{}, ctx.Err()
	}
	return answer, err
}

func (s *Service) stepAndSleep(ctx context.Context, a *Attempt, bell <-chan struct{}) (wait.Answer, error) {
	for ctx.Err() == nil {
		answer, sleep, err := a.Step(ctx, s.steps.Now())
		if err != nil || sleep == 0 {
			return answer, err
		}
		select {
		case <-time.After(sleep):
		case <-bell:
		case <-ctx.Done():
		}
		if s.open.isOver() {
			return a.askAgain(0), nil
		}
	}
	return wait.Answer{}, ctx.Err()
}
