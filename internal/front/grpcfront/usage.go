package grpcfront

import (
	"context"

	"google.golang.org/grpc"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

const usageName = "ringlimit.v1.Usage"

func (s *Server) usageService() *grpc.ServiceDesc {
	return &grpc.ServiceDesc{
		ServiceName: usageName,
		HandlerType: (*any)(nil),
		Methods:     []grpc.MethodDesc{s.unary(usageName, "GetUsage", access.Check, s.usage)},
		Metadata:    ringlimitv1.File_ringlimit_v1_ratelimiter_proto.Path(),
	}
}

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
