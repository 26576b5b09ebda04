package peerrpc

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/lease/leaserpc"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Lender lends units of the counters that this node holds: an *owner/driver.Driver. If replicated is not nil,
// the reply may leave when it is closed. A *transfer.NotMine with a hint names the node that still lends them.
type Lender interface {
	Lend(now int64, c *owner.Call, r *borrow.Request) (reply borrow.Reply, replicated <-chan struct{}, err error)
}

// Lease implements the peer protocol.
func (s *Server) Lease(ctx context.Context, in *peerpb.LeaseRequests) (*peerpb.LeaseReplies, error) {
	if _, err := s.admitTo(ctx, s.cfg.Lender != nil, "grant leases"); err != nil {
		return nil, err
	}
	return leaserpc.Serve(ctx, in, s.Lend)
}

// Lend is a leaserpc.Lend for the counters that this node owns. It waits for other nodes and disks for half of the time
// that ctx has left, so that a slow counter does not cost the others their replies.
func (s *Server) Lend(ctx context.Context, requests []borrow.Request) []*borrow.Reply {
	patience := algorithm.LongestLease
	if end, ends := ctx.Deadline(); ends {
		patience = min(patience, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	replies, waits := make([]*borrow.Reply, len(requests)), make([]<-chan struct{}, len(requests))
	elsewhere := map[membership.NodeID][]int{}
	for i := range requests {
		var holder membership.NodeID
		replies[i], waits[i], holder = s.lend(&requests[i])
		if holder != "" && s.cfg.Borrow != nil {
			elsewhere[holder] = append(elsewhere[holder], i)
		}
	}
	var passing sync.WaitGroup
	for holder, indexes := range elsewhere {
		passing.Go(func() { s.passOn(ctx, holder, indexes, requests, replies) })
	}
	passing.Wait()
	for i, replicated := range waits {
		if replicated != nil && !closedInTime(ctx, replicated) {
			replies[i] = nil
		}
	}
	return replies
}

// passOn has the old holder answer the requests at the given indexes, because a handoff can take longer than a loan
// lasts. Only a node that is acquiring a partition passes requests on. If two nodes took each other for the holder,
// the time would halve with each hop, and soon run out.
func (s *Server) passOn(ctx context.Context, holder membership.NodeID, indexes []int, requests []borrow.Request, replies []*borrow.Reply) {
	passed := make([]borrow.Request, len(indexes))
	for k, i := range indexes {
		passed[k] = requests[i]
	}
	answers, err := s.cfg.Borrow(ctx, holder, passed)
	if err != nil {
		return // the borrower asks again
	}
	for k, i := range indexes {
		replies[i] = answers[k]
	}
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

// lend answers a request from this node's table, or names the old holder that has to answer it.
func (s *Server) lend(r *borrow.Request) (_ *borrow.Reply, replicated <-chan struct{}, holder membership.NodeID) {
	c := owner.Call{ID: s.cfg.Seed.ID(r.Counter), Charge: algorithm.Charge{Counter: r.Counter}}
	if r.Region {
		c.Rule = s.cfg.Part(r.Counter, r.Rule)
	} else if rule := s.cfg.Decider.Rule(r.Rule); rule != nil && rule.LeaseTick() > 0 {
		c.Rule = rule
	}
	if c.Rule == nil {
		return nil, nil, ""
	}
	c.Partition = s.cfg.Partition(c.ID.Hi)
	reply, replicated, err := s.cfg.Lender.Lend(s.cfg.Now(), &c, r)
	if notMine, ok := errors.AsType[*transfer.NotMine](err); ok {
		return nil, nil, notMine.Hint
	}
	if err != nil {
		return nil, nil, ""
	}
	return &reply, replicated, ""
}

// Borrow is a forward.Borrow.
func (p *Pool) Borrow(ctx context.Context, from membership.NodeID, requests []borrow.Request) ([]*borrow.Reply, error) {
	ctx, peer, err := p.client(ctx, from)
	if err != nil {
		return nil, err
	}
	return leaserpc.Ask(ctx, peer, requests)
}
