package grpcfront

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

func (s *Server) reset(ctx context.Context, ask string) (wire.Final, error) {
	r, err := wire.ReadReset(ask)
	if err != nil {
		return nil, err
	}
	ip, err := respond.ParseIP("ip", r.IP)
	if err != nil {
		return nil, err
	}
	if ip.IsValid() {
		r.Request.IP = ip
		requests.MaskIP(&r.Request, s.cfg.Network(ip))
	}
	result, err := backend.Reset(ctx, s.cfg.Checker, &backend.ResetRequest{Client: r.Request, Rule: r.Rule, Domain: r.Domain, Descriptors: r.Descriptors})
	if err != nil {
		return nil, err
	}
	return wire.AppendResetResult(nil, &result), nil
}
