package peerrpc

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// Forget implements the peer protocol.
func (s *Server) Forget(ctx context.Context, in *peerpb.ForgetRequest) (*peerpb.ForgetResponse, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	if s.cfg.Forget == nil {
		return nil, status.Error(codes.Unimplemented, "this node does not support resets")
	}
	high, low := in.GetHigh(), in.GetLow()
	if len(high) != len(low) {
		return nil, status.Error(codes.InvalidArgument, "high and low differ in length")
	}
	ids := make([]owner.ID, len(high))
	for i := range ids {
		ids[i] = owner.ID{Hi: high[i], Lo: low[i]}
	}
	s.cfg.Forget(ids)
	return new(peerpb.ForgetResponse), nil
}

// Forget tells a member that counters were reset. It uses the connection that has the checks, or a new
// connection if there is none.
func (p *Pool) Forget(ctx context.Context, m membership.Member, ids []owner.ID) error {
	in := new(peerpb.ForgetRequest)
	for _, id := range ids {
		in.High = append(in.High, id.Hi)
		in.Low = append(in.Low, id.Lo)
	}
	if ctx, peer, err := p.client(ctx, m.ID); err == nil {
		if _, err := peer.Forget(ctx, in); err == nil {
			return nil
		}
	}
	return p.once(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) error {
		_, err := peerpb.NewPeerClient(cc).Forget(ctx, in)
		return err
	})
}
