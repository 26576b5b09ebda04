package grpcfront

import (
	"context"
	"crypto/tls"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/ringlimit/ringlimit/internal/front/access"
)

// Allow returns an error if the caller lacks the needed permission. Calls on a stream carry no
// credentials of their own, so the stream's credentials apply.
func (s *Server) Allow(ctx context.Context, needed access.Right) error {
	if s.cfg.Access.Open() {
		return nil
	}
	return s.cfg.Access.Allow(callerOf(ctx), needed)
}

func callerOf(ctx context.Context) access.Caller {
	var state *tls.ConnectionState
	if from, ok := peer.FromContext(ctx); ok {
		if t, ok := from.AuthInfo.(credentials.TLSInfo); ok {
			state = &t.State
		}
	}
	md, _ := metadata.FromIncomingContext(ctx)
	return access.CallerOf(md.Get, state)
}
