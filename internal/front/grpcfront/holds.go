package grpcfront

import (
	"context"
	"errors"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

// errNoHolds is the answer of a server whose Checker cannot do what is asked.
var errNoHolds = errors.New("this server does not support holds; nothing was counted")

func (s *Server) reserve(ctx context.Context, ask string) (wire.Final, error) {
	keeper, ok := s.cfg.Checker.(front.Keeper)
	if !ok {
		return nil, errNoHolds
	}
	var c wire.Check
	ttl, err := wire.ReadReserve(ask, &c)
	if err = s.complete(&c, err); err != nil {
		return nil, err
	}
	var explanation []byte
	if c.Explain { // first, for what cannot be explained is not counted
		peek := c.Request
		peek.Peek = true
		if _, explanation, err = s.cfg.Explainer.CheckExplained(ctx, peek); err != nil {
			return nil, err
		}
	}
	h, v, err := keeper.Reserve(ctx, c.Request)
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil { // nobody would get the id
		h.Settle(0)
		return nil, err
	}
	out := wire.AppendVerdict(make([]byte, 0, verdictBytes), &v, s.cfg.Now(), nil)
	if h != nil {
		out = wire.AppendHold(out, keeper.Keep(h, ttl))
	}
	return wire.AppendExplanation(out, explanation), nil
}

func (s *Server) settle(ctx context.Context, ask string) (wire.Final, error) {
	keeper, ok := s.cfg.Checker.(front.Keeper)
	if !ok {
		return nil, errNoHolds
	}
	id, cost, err := wire.ReadSettle(ask)
	if err != nil {
		return nil, err
	}
	return nil, keeper.Settle(ctx, id, cost)
}

func (s *Server) renew(ctx context.Context, ask string) (wire.Final, error) {
	keeper, ok := s.cfg.Checker.(front.Keeper)
	if !ok {
		return nil, errNoHolds
	}
	ids, ttl, err := wire.ReadRenew(ask)
	if err != nil {
		return nil, err
	}
	unknown, err := keeper.Renew(ctx, ids, ttl)
	return wire.AppendUnknown(nil, unknown), err
}
