package peerrpc

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// Restore implements the peer protocol.
func (s *Server) Restore(ctx context.Context, in *peerpb.RestoreRequest) (*peerpb.RestoreResponse, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	if s.cfg.Restore == nil {
		return nil, status.Error(codes.Unimplemented, "this node does not restore backups")
	}
	err := s.cfg.Restore(ctx, in.GetBlock(), in.GetRepeated())
	if err != nil && !errors.Is(err, owner.ErrFull) {
		return nil, status.Error(codes.Aborted, err.Error())
	}
	return &peerpb.RestoreResponse{Full: err != nil}, nil
}

// Restore has a member merge a block of counters from a backup. The error is owner.ErrFull if it has no room.
func (p *Pool) Restore(ctx context.Context, m membership.Member, block []byte, repeated bool) error {
	return p.shared(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) error {
		out, err := peerpb.NewPeerClient(cc).Restore(ctx, &peerpb.RestoreRequest{Block: block, Repeated: repeated})
		if out.GetFull() {
			return owner.ErrFull
		}
		return err
	})
}
