package peerrpc

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/leaserpc"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/borrow"
)

// Lender lends units of the counters that this node holds: an *owner/driver.Driver. If replicated is not nil,
// the reply may leave when it is closed.
type Lender interface {
	Lend(now int64, c *owner.Call, r *borrow.Request) (reply borrow.Reply, replicated <-chan struct{}, err error)
}

// Lease implements the peer protocol.
func (s *Server) Lease(ctx context.Context, in *peerpb.LeaseRequests) (*peerpb.LeaseReplies, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	if s.cfg.Lender == nil {
		return nil, status.Error(codes.Unimplemented, "this node does not grant leases")
	}
	return leaserpc.Serve(ctx, in, s.Lend)
}

// Lend is a leaserpc.Lend for the counters of this node. It waits for standbys and disks for half of the time
// that ctx has left, so that a slow counter does not cost the others their replies.
func (s *Server) Lend(ctx context.Context, requests []borrow.Request) []*borrow.Reply {
	patience := limit.LongestLease
	if end, ends := ctx.Deadline(); ends {
		patience = min(patience, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	replies, waits := make([]*borrow.Reply, len(requests)), make([]<-chan struct{}, len(requests))
	for i := range requests {
		replies[i], waits[i] = s.lend(&requests[i])
	}
	for i, replicated := range waits {
		if replicated != nil && !closedInTime(ctx, replicated) {
			replies[i] = nil
		}
	}
	return replies
}

func closedInTime(ctx context.Context, c <-chan struct{}) bool {
	select {
	case <-c:
	case <-ctx.Done():
	}
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (s *Server) lend(r *borrow.Request) (_ *borrow.Reply, replicated <-chan struct{}) {
	c := owner.Call{ID: s.cfg.Place.ID(r.Counter), Charge: limit.Charge{Counter: r.Counter}}
	if r.Region {
		c.Rule = s.cfg.Part(r.Counter, r.Rule)
	} else if rule := s.cfg.Decider.Rule(r.Rule); rule != nil && rule.LeaseTick() > 0 {
		c.Rule = rule
	}
	if c.Rule == nil {
		return nil, nil
	}
	c.Partition = s.cfg.Partition(c.ID.Hi)
	reply, replicated, err := s.cfg.Lender.Lend(s.cfg.Now(), &c, r)
	if err != nil {
		return nil, nil
	}
	return &reply, replicated
}

// Borrow is a forward.Borrow.
func (p *Pool) Borrow(ctx context.Context, from membership.NodeID, requests []borrow.Request) ([]*borrow.Reply, error) {
	ctx, peer, err := p.client(ctx, from)
	if err != nil {
		return nil, err
	}
	return leaserpc.Ask(ctx, peer, requests)
}
