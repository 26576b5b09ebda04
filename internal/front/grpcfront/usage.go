package grpcfront

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

func (s *Server) usage(ctx context.Context, ask string) (wire.Final, error) {
	var c wire.Check
	err := wire.ReadUsageRequest(ask, &c)
	if err == nil && requests.IsForAccount(&c.Request) {
		err = s.readAddresses(&c)
	} else {
		err = s.complete(&c, err)
	}
	if err != nil {
		return nil, err
	}
	usage, err := s.cfg.Checker.Usage(ctx, c.Request)
	if err != nil {
		return nil, err
	}
	return wire.AppendUsage(nil, &usage), nil
}
