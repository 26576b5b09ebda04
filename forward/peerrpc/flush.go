package peerrpc

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
)

// Flush implements the peer protocol.
func (s *Server) Flush(ctx context.Context, _ *peerpb.FlushRequest) (*peerpb.FlushResponse, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	if s.cfg.Flush == nil {
		return new(peerpb.FlushResponse), nil
	}
	if err := s.cfg.Flush(ctx); err != nil {
		return nil, status.Errorf(codes.Internal, "cannot write the counters to disk: %v", err)
	}
	return new(peerpb.FlushResponse), nil
}

// Flush returns when a member has written its changed counters to disk. It uses the connection that has the
// checks, or a new connection if there is none.
func (p *Pool) Flush(ctx context.Context, m membership.Member) error {
	if ctx, peer, err := p.client(ctx, m.ID); err == nil {
		_, err := peer.Flush(ctx, new(peerpb.FlushRequest))
		if status.Code(err) != codes.Unavailable {
			return err
		}
	}
	return p.once(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) error {
		_, err := peerpb.NewPeerClient(cc).Flush(ctx, new(peerpb.FlushRequest))
		return err
	})
}
