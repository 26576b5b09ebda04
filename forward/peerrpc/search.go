package peerrpc

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
)

// maxSearchResponse is the longest answer to a search that a caller takes.
const maxSearchResponse = 32 << 20

// Search implements the peer protocol.
func (s *Server) Search(ctx context.Context, in *peerpb.SearchRequest) (*peerpb.SearchResponse, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	if s.cfg.Search == nil {
		return nil, status.Error(codes.Unimplemented, "this node does not search its counters")
	}
	return s.cfg.Search(ctx, in), nil
}

// Search asks a member for the counters of a customer.
func (p *Pool) Search(ctx context.Context, m membership.Member, in *peerpb.SearchRequest) (out *peerpb.SearchResponse, err error) {
	err = p.shared(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		out, err = peerpb.NewPeerClient(cc).Search(ctx, in, grpc.MaxCallRecvMsgSize(maxSearchResponse))
		return err
	})
	return out, err
}
