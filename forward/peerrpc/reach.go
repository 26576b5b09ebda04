package peerrpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
)

// ErrUnreached means that a member cannot connect to this node's peer port. Other errors of
// Pool.Reach only mean that the member could not be asked.
var ErrUnreached = errors.New("cannot reach this node")

// reachTime is how long the whole question may take: the member's attempt takes connectTimeout.
const reachTime = 3 * connectTimeout

// Reach implements the peer protocol. The address is the one that this node knows from gossip, not
// one that the caller names here, and there is one attempt at a time for each caller.
func (s *Server) Reach(ctx context.Context, _ *peerpb.ReachRequest) (*peerpb.ReachResponse, error) {
	from, err := s.admit(ctx)
	if err != nil {
		return nil, err
	}
	if err := grpc.SetHeader(ctx, welcome()); err != nil {
		return nil, err
	}
	if s.cfg.Reach == nil {
		return &peerpb.ReachResponse{}, nil
	}
	if _, busy := s.reaching.LoadOrStore(from.id, nil); busy {
		return nil, status.Error(codes.ResourceExhausted, "this node is already connecting to the caller")
	}
	defer s.reaching.Delete(from.id)
	switch err := s.cfg.Reach(ctx, from.id, from.boot); {
	case err == nil:
		return &peerpb.ReachResponse{}, nil
	case errors.Is(err, forward.ErrAbsent):
		return nil, status.Error(codes.Unavailable, "this node has not yet learned about the caller through gossip")
	default:
		return &peerpb.ReachResponse{Error: err.Error()}, nil
	}
}

// Reach asks a member to connect to this node's peer port. The error is ErrUnreached if it cannot.
func (p *Pool) Reach(ctx context.Context, m membership.Member) error {
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	return p.shared(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) error {
		r, err := peerpb.NewPeerClient(cc).Reach(ctx, &peerpb.ReachRequest{})
		if err == nil && r.Error != "" {
			return fmt.Errorf("%s %w: %.200s", m.ID, ErrUnreached, r.Error)
		}
		return err
	})
}

// Connect tries whether a node answers at the address that it has announced. It asks the node for
// its list, because another process may answer there: this one, if the node has announced a
// loopback address. The error is forward.ErrAbsent if gossip has not told of this run of the node.
func (p *Pool) Connect(ctx context.Context, id membership.NodeID, boot membership.BootID) error {
	m, ok := p.addresses.find(id)
	if !ok || m.Boot != boot {
		return forward.ErrAbsent
	}
	deadline := time.Now().Add(connectTimeout + p.turns.patience())
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	_, err := p.List(ctx, m)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil || !time.Now().Before(deadline): // the dial times out at the same moment as ctx
		return fmt.Errorf("%s: no answer", m.Peer)
	case leadsHome(m.Peer): // the node does listen there, so it is on another machine
		return fmt.Errorf("%s is not reachable from other machines", m.Peer)
	}
	return fmt.Errorf("%s: %s", m.Peer, status.Convert(err).Message())
}

// leadsHome reports whether an address is a loopback address, or none in particular, by which only
// nodes on one machine reach each other.
func leadsHome(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && (ip.IsLoopback() || ip.IsUnspecified())
}
