package grpcfront

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

func (s *Server) acquire(ctx context.Context, ask string) (wire.Final, error) {
	a, checks, err := wire.ReadAcquire(ask)
	if err != nil {
		return nil, err
	}
	a.Checks, err = s.completeGroup(checks)
	if err != nil {
		return nil, err
	}
	a.IsOpen = a.IsOpen && len(ask) <= requests.MaxOpenBytes
	answer, err := s.cfg.Checker.Acquire(ctx, a.Waiter)
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil { // nobody would learn of the holds
		answer.Hold.Settle(0)
		answer.Slots.Settle(0)
		return nil, err
	}
	keeper := s.sessions.ofOpenStream(a.Session)
	acquired := wire.Acquired{
		Answer:    answer,
		Held:      s.keepAcquired(answer.Hold, keeper, a.HoldNumber, a.TTL),
		HeldSlots: s.keepAcquired(answer.Slots, keeper, a.SlotsNumber, a.TTL),
	}
	main := mainHold(&answer.Verdict)
	acquired.Verdict.Owner = main.Owner
	acquired.AtOwner = main.Held > 0 && main.Source == limit.SourceOwner
	return wire.AppendAcquired(make([]byte, 0, 4*verdictBytes), &acquired, s.cfg.Now()), nil
}

// keepAcquired gives a hold to the caller's session, or to the node if there is none.
func (s *Server) keepAcquired(h *limit.Hold, keeper *session, number uint64, ttl time.Duration) wire.AcquiredHold {
	switch {
	case h == nil:
		return wire.AcquiredHold{}
	case keeper == nil || number == 0:
		return wire.AcquiredHold{ID: s.cfg.Checker.Keep(h, ttl)}
	}
	keeper.keep(number, h)
	return wire.AcquiredHold{Number: number}
}

func (s *Server) pause(ctx context.Context, ask string) (wire.Final, error) {
	checks, d, err := wire.ReadPause(ask)
	if err != nil {
		return nil, err
	}
	reqs, err := s.completeGroup(checks)
	if err != nil {
		return nil, err
	}
	return nil, s.cfg.Checker.Pause(ctx, reqs, d)
}

// completeGroup returns the requests of a waiter or a pause.
func (s *Server) completeGroup(checks []wire.Check) ([]limit.Request, error) {
	reqs := make([]limit.Request, len(checks))
	for i := range checks {
		if checks[i].Explain {
			return nil, &limit.InputError{Field: "explain", Problem: "is not supported for a waiter; use Check"}
		}
		if err := s.complete(&checks[i], nil); err != nil {
			return nil, err
		}
		reqs[i] = checks[i].Request
	}
	return reqs, nil
}
