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

// These calls concern all counters of a member. They serve operators, and nodes that leave.

// Counters implements the peer protocol.
func (s *Server) Counters(ctx context.Context, in *peerpb.CountersRequest) (*peerpb.CountersResponse, error) {
	if _, err := s.admitTo(ctx, s.cfg.Counters != nil, "list its counters"); err != nil {
		return nil, err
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

// Counters asks a member for a page of a partition's counters, as they lie under known.Seed.
// If the member does not decide for the partition, the error is a *transfer.NotMine.
func (p *Pool) Counters(ctx context.Context, m membership.Member, known *transferrpc.Counters, partition int, from owner.Cursor) (owner.Page, error) {
	in := &peerpb.CountersRequest{Seed: uint64(known.Seed.Load()), Partition: uint32(partition), From: uint64(from)} //nolint:gosec // a ring has at most 65,536 partitions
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

// maxSearchResponse is the longest answer to a search that a caller takes.
const maxSearchResponse = 32 << 20

// Search implements the peer protocol.
func (s *Server) Search(ctx context.Context, in *peerpb.SearchRequest) (*peerpb.SearchResponse, error) {
	if _, err := s.admitTo(ctx, s.cfg.Search != nil, "search its counters"); err != nil {
		return nil, err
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

// Forget implements the peer protocol.
func (s *Server) Forget(ctx context.Context, in *peerpb.ForgetRequest) (*peerpb.ForgetResponse, error) {
	if _, err := s.admitTo(ctx, s.cfg.Forget != nil, "support resets"); err != nil {
		return nil, err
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

// Restore implements the peer protocol.
func (s *Server) Restore(ctx context.Context, in *peerpb.RestoreRequest) (*peerpb.RestoreResponse, error) {
	if _, err := s.admitTo(ctx, s.cfg.Restore != nil, "restore backups"); err != nil {
		return nil, err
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
