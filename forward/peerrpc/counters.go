package peerrpc

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/forward/peerrpc/transferrpc"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Counters implements the peer protocol.
func (s *Server) Counters(ctx context.Context, in *peerpb.CountersRequest) (*peerpb.CountersResponse, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	if s.cfg.Counters == nil {
		return nil, status.Error(codes.Unimplemented, "this node does not list its counters")
	}
	if int64(in.GetPartition()) >= int64(s.cfg.Partitions) {
		return nil, status.Errorf(codes.InvalidArgument, "there is no partition %d", in.GetPartition())
	}
	page, err := s.cfg.Counters(owner.Seed(in.GetSeed()), int(in.GetPartition()), owner.Cursor(in.GetFrom()))
	if elsewhere, ok := errors.AsType[*transfer.NotMine](err); ok {
		return &peerpb.CountersResponse{Hint: []byte(elsewhere.Hint)}, nil
	}
	if err != nil {
		return nil, err
	}
	return transferrpc.EncodePage(&page)
}

// Counters asks a member for a page of a partition's counters, as they lie under the seed of known.Place.
// If the member does not decide for the partition, the error is a *transfer.NotMine.
func (p *Pool) Counters(ctx context.Context, m membership.Member, known *transferrpc.Counters, partition int, from owner.Cursor) (owner.Page, error) {
	in := &peerpb.CountersRequest{Seed: uint64(known.Place.Seed()), Partition: uint32(partition), From: uint64(from)} //nolint:gosec // a ring has at most 65,536 partitions
	var out *peerpb.CountersResponse
	err := p.shared(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		out, err = peerpb.NewPeerClient(cc).Counters(ctx, in, grpc.MaxCallRecvMsgSize(transferrpc.MaxMessage))
		return err
	})
	switch code := status.Code(err); {
	case code == codes.DeadlineExceeded || code == codes.Unavailable:
		return owner.Page{}, errors.New("no answer at " + m.Peer)
	case err != nil:
		return owner.Page{}, errors.New(status.Convert(err).Message())
	case out.GetPage() == nil:
		return owner.Page{}, &transfer.NotMine{Hint: membership.NodeID(out.GetHint())}
	}
	return transferrpc.DecodePage(out, partition, known)
}
