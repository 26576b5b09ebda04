package peerrpc

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/hold/holdrpc"
	"github.com/ringlimit/ringlimit/membership"
)

// Keeper is a node that keeps holds for callers in other processes.
type Keeper interface {
	// UpdateHolds settles or renews the holds that this node keeps. It does not ask other nodes.
	UpdateHolds(ctx context.Context, u HoldUpdate) HoldOutcome
	// AdoptHolds takes over the holds of a node that leaves. It reports false if this node is leaving too,
	// or if ctx has ended.
	AdoptHolds(ctx context.Context, h *hold.Handoff) bool
	// FindHolds returns the runs whose holds this node keeps or has handed off, and the node that has each.
	FindHolds() map[string]membership.NodeID
}

// HoldUpdate settles holds or, if it has a TTL, renews them.
type HoldUpdate struct {
	IDs     []string
	Cost    int64
	TTL     time.Duration
	Confirm bool // wait until the owners of the counters have the cost
}

// HoldOutcome is the answer to a HoldUpdate.
type HoldOutcome struct {
	Ended       []string // ids of holds that are over
	Elsewhere   []string // ids of holds that another node may keep
	Unconfirmed bool     // the wait for an owner timed out; the node keeps sending the cost
}

// ErrNotKeeping means that a node cannot adopt holds, because it is leaving or has no Keeper.
var ErrNotKeeping = errors.New("the node does not adopt holds")

func (s *Server) admitToKeeper(ctx context.Context) error {
	_, err := s.admitTo(ctx, s.cfg.Keeper != nil, "adopt holds")
	return err
}

// UpdateHolds implements the peer protocol.
func (s *Server) UpdateHolds(ctx context.Context, in *peerpb.UpdateHoldsRequest) (*peerpb.UpdateHoldsResponse, error) {
	if err := s.admitToKeeper(ctx); err != nil {
		return nil, err
	}
	u := HoldUpdate{IDs: in.GetIds(), Cost: in.GetCost(), TTL: time.Duration(in.GetTtl()), Confirm: in.GetConfirm()}
	out := s.cfg.Keeper.UpdateHolds(ctx, u)
	return &peerpb.UpdateHoldsResponse{Ended: out.Ended, Elsewhere: out.Elsewhere, Unconfirmed: out.Unconfirmed}, nil
}

// UpdateHolds calls Keeper.UpdateHolds at another node.
func (p *Pool) UpdateHolds(ctx context.Context, at membership.NodeID, u HoldUpdate) (HoldOutcome, error) {
	ctx, peer, err := p.client(ctx, at)
	if err != nil {
		return HoldOutcome{}, err
	}
	out, err := peer.UpdateHolds(ctx, &peerpb.UpdateHoldsRequest{Ids: u.IDs, Cost: u.Cost, Ttl: int64(u.TTL), Confirm: u.Confirm})
	return HoldOutcome{Ended: out.GetEnded(), Elsewhere: out.GetElsewhere(), Unconfirmed: out.GetUnconfirmed()}, err
}

// FindHolds implements the peer protocol.
func (s *Server) FindHolds(ctx context.Context, _ *peerpb.FindHoldsRequest) (*peerpb.FindHoldsResponse, error) {
	if err := s.admitToKeeper(ctx); err != nil {
		return nil, err
	}
	out := new(peerpb.FindHoldsResponse)
	for run, node := range s.cfg.Keeper.FindHolds() {
		out.Runs = append(out.Runs, &peerpb.FindHoldsResponse_Run{Tag: run, Node: []byte(node)})
	}
	return out, nil
}

// FindHolds calls Keeper.FindHolds at another node. The error is ErrNotKeeping if that node has no Keeper.
func (p *Pool) FindHolds(ctx context.Context, at membership.NodeID) (map[string]membership.NodeID, error) {
	ctx, peer, err := p.client(ctx, at)
	if err != nil {
		return nil, err
	}
	out, err := peer.FindHolds(ctx, new(peerpb.FindHoldsRequest))
	if status.Code(err) == codes.Unimplemented {
		return nil, ErrNotKeeping
	}
	runs := map[string]membership.NodeID{}
	for _, run := range out.GetRuns() {
		runs[run.GetTag()] = membership.NodeID(run.GetNode())
	}
	return runs, err
}

// AdoptHolds implements the peer protocol. It adopts nothing unless the stream is complete.
func (s *Server) AdoptHolds(stream grpc.ClientStreamingServer[peerpb.HoldHandoff, peerpb.AdoptHoldsResponse]) error {
	if err := s.admitToKeeper(stream.Context()); err != nil {
		return err
	}
	var decoder holdrpc.HandoffDecoder
	for {
		in, err := stream.Recv()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		if err := decoder.Add(in); err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
	}
	if err := stream.Context().Err(); err != nil { // the sender has turned to another node
		return status.FromContextError(err).Err()
	}
	adopted := s.cfg.Keeper.AdoptHolds(stream.Context(), &decoder.Handoff)
	return stream.SendAndClose(&peerpb.AdoptHoldsResponse{Adopted: adopted})
}

// holdsPerMessage keeps a message of a hand-off small, even if each hold has many counters with long names.
const holdsPerMessage = 64

// AdoptHolds asks another node to adopt holds. After ErrNotKeeping, the node has not adopted them. After any
// other error it may have, and it is safe to ask the same node again.
func (p *Pool) AdoptHolds(ctx context.Context, at membership.NodeID, h *hold.Handoff) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ctx, peer, err := p.client(ctx, at)
	if err != nil {
		return err
	}
	stream, err := peer.AdoptHolds(ctx)
	if err != nil {
		return err
	}
	for some := range slices.Chunk(h.Holds, holdsPerMessage) {
		err := stream.Send(holdrpc.EncodeHandoff(&hold.Handoff{Requester: h.Requester, Run: h.Run, Holds: some}))
		if err == io.EOF { // the other node has ended the stream, and CloseAndRecv says why
			break
		}
		if err != nil {
			return err
		}
	}
	out, err := stream.CloseAndRecv()
	if status.Code(err) == codes.Unimplemented || err == nil && !out.GetAdopted() {
		return ErrNotKeeping
	}
	return err
}
