package peerrpc

import (
	"context"
	"fmt"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

// maxList is the longest message with a list that a caller takes: bootstrap bounds the members.
const maxList = 8 << 20

// List implements the peer protocol.
func (s *Server) List(ctx context.Context, _ *peerpb.ListRequest) (*peerpb.ListResponse, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	if err := grpc.SetHeader(ctx, welcome()); err != nil {
		return nil, err
	}
	r := &peerpb.ListResponse{}
	if s.cfg.List == nil {
		return r, nil
	}
	l := s.cfg.List()
	r.Count = l.Count
	for _, m := range l.Members {
		r.Nodes, r.Gossip = append(r.Nodes, []byte(m.ID)), append(r.Gossip, []byte(m.Gossip))
	}
	return r, nil
}

// List asks a member which members it remembers.
func (p *Pool) List(ctx context.Context, m membership.Member) (l bootstrap.List, err error) {
	err = p.shared(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) error {
		r, err := peerpb.NewPeerClient(cc).List(ctx, &peerpb.ListRequest{}, grpc.MaxCallRecvMsgSize(maxList))
		if err != nil {
			return err
		}
		l, err = readList(r)
		return err
	})
	return l, err
}

func readList(r *peerpb.ListResponse) (bootstrap.List, error) {
	if len(r.Nodes) != len(r.Gossip) {
		return bootstrap.List{}, fmt.Errorf("a list of %d members with %d addresses", len(r.Nodes), len(r.Gossip))
	}
	l := bootstrap.List{Count: r.Count}
	for i, id := range r.Nodes {
		l.Members = append(l.Members, bootstrap.Member{ID: membership.NodeID(id), Gossip: string(r.Gossip[i])})
	}
	if err := l.Check(); err != nil {
		return bootstrap.List{}, fmt.Errorf("a list of members: %w", err)
	}
	return l, nil
}
