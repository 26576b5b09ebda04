package peerrpc

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/hold/holdrpc"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// Holds is a node's side of holds.
type Holds interface {
	// Reported takes a requester's report, and returns the partitions whose lists it is to send.
	Reported(from membership.NodeID, boot membership.BootID, r *hold.Report) (differing []int)
	// Holding says which nodes hold some of a counter that this node decides for.
	Holding(counter []byte) []hold.Share
}

func (s *Server) admitToHolds(ctx context.Context) (caller, error) {
	return s.admitTo(ctx, s.cfg.Holds != nil, "support holds")
}

// Reconcile implements the peer protocol.
func (s *Server) Reconcile(ctx context.Context, in *peerpb.HoldReport) (*peerpb.HoldDifferences, error) {
	from, err := s.admitToHolds(ctx)
	if err != nil {
		return nil, err
	}
	r := &hold.Report{Requester: in.GetHolder()}
	for _, sum := range in.GetSums() {
		r.Sums = append(r.Sums, owner.HoldSum{Partition: int(sum.GetPartition()), UpTo: sum.GetUpTo(), Sum: sum.GetSum(), Behind: sum.GetBehind()})
	}
	for _, l := range in.GetLists() {
		list := owner.HoldList{Partition: int(l.GetPartition()), Last: l.GetLast()}
		if list.Holds, err = holdrpc.Decode(l.GetHolds(), list.Partition, s.counters().Locate); err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
		r.Lists = append(r.Lists, list)
	}
	out := new(peerpb.HoldDifferences)
	for _, p := range s.cfg.Holds.Reported(from.id, from.boot, r) {
		out.Partitions = append(out.Partitions, uint32(p))
	}
	return out, nil
}

// Reconcile sends a report, and returns the partitions that differ. Its lists have to fit into one message.
func (p *Pool) Reconcile(ctx context.Context, to membership.NodeID, r *hold.Report) (differing []int, err error) {
	ctx, peer, err := p.client(ctx, to)
	if err != nil {
		return nil, err
	}
	in := &peerpb.HoldReport{Holder: r.Requester}
	for _, s := range r.Sums {
		in.Sums = append(in.Sums, &peerpb.HoldReport_Sum{Partition: uint32(s.Partition), UpTo: s.UpTo, Sum: s.Sum, Behind: s.Behind})
	}
	for _, l := range r.Lists {
		encoded, whole := holdrpc.Encode(l.Holds)
		if !whole {
			l.Last = 0
		}
		in.Lists = append(in.Lists, &peerpb.HoldReport_List{Partition: uint32(l.Partition), Last: l.Last, Holds: encoded})
	}
	out, err := peer.Reconcile(ctx, in)
	for _, partition := range out.GetPartitions() {
		differing = append(differing, int(partition))
	}
	return differing, err
}

// Holders implements the peer protocol.
func (s *Server) Holders(ctx context.Context, in *peerpb.HoldersRequest) (*peerpb.HoldersResponse, error) {
	if _, err := s.admitToHolds(ctx); err != nil {
		return nil, err
	}
	out := new(peerpb.HoldersResponse)
	for _, h := range s.cfg.Holds.Holding(in.GetCounter()) {
		out.Holders = append(out.Holders, &peerpb.HoldersResponse_Holder{Node: []byte(h.Node), Holds: h.Holds, Units: h.Units, Oldest: int64(h.Oldest)})
	}
	return out, nil
}

// Holding is Holds.Holding at another node.
func (p *Pool) Holding(ctx context.Context, at membership.NodeID, counter []byte) (shares []hold.Share, err error) {
	ctx, peer, err := p.client(ctx, at)
	if err != nil {
		return nil, err
	}
	out, err := peer.Holders(ctx, &peerpb.HoldersRequest{Counter: counter})
	for _, h := range out.GetHolders() {
		shares = append(shares, hold.Share{Node: membership.NodeID(h.GetNode()), Holds: h.GetHolds(), Units: h.GetUnits(), Oldest: time.Duration(h.GetOldest())})
	}
	return shares, err
}

// client returns the way to make a call on the connection that has the checks.
func (p *Pool) client(ctx context.Context, to membership.NodeID) (context.Context, peerpb.PeerClient, error) {
	p.mu.Lock()
	c := p.conns[to]
	p.mu.Unlock()
	if c == nil || !c.greeted.Load() {
		return nil, nil, forward.ErrAbsent
	}
	cc := c.client.Load()
	if cc == nil {
		return nil, nil, forward.ErrAbsent
	}
	return hello(ctx, c.cfg, c.peer), peerpb.NewPeerClient(cc), nil
}
