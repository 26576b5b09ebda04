package grpcfront

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

func (s *Server) reserve(ctx context.Context, ask string) (wire.Final, error) {
	var c wire.Check
	ttl, err := wire.ReadReserve(ask, &c)
	if err = s.complete(&c, err); err != nil {
		return nil, err
	}
	h, v, explanation, err := backend.Reserve(ctx, s.cfg.Checker, &c.Request, c.Explain)
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil { // nobody would get the id
		h.Settle(0)
		return nil, err
	}
	out := wire.AppendVerdict(make([]byte, 0, verdictBytes), &v, s.cfg.Now(), nil)
	if h != nil {
		out = wire.AppendHold(out, s.cfg.Checker.Keep(h, ttl))
	}
	return wire.AppendExplanation(out, explanation), nil
}

func (s *Server) settle(ctx context.Context, ask string) (wire.Final, error) {
	id, cost, err := wire.ReadSettle(ask)
	if err != nil {
		return nil, err
	}
	return nil, s.cfg.Checker.Settle(ctx, id, cost)
}

func (s *Server) renew(ctx context.Context, ask string) (wire.Final, error) {
	ids, ttl, err := wire.ReadRenew(ask)
	if err != nil {
		return nil, err
	}
	unknown, err := s.cfg.Checker.Renew(ctx, ids, ttl)
	return wire.AppendUnknown(nil, unknown), err
}
