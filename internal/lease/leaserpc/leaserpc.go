// Package leaserpc is internal machinery that carries requests about leases and their replies, between nodes and
// between regions.
//
// This package carries no promise of compatibility.
package leaserpc

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Lend returns a reply for each request; nil where there is none.
type Lend func(ctx context.Context, requests []borrow.Request) []*borrow.Reply

// Serve answers a call.
func Serve(ctx context.Context, in *peerpb.LeaseRequests, lend Lend) (*peerpb.LeaseReplies, error) {
	if len(in.GetRequests()) > borrow.MaxRequests {
		return nil, status.Errorf(codes.InvalidArgument, "there are more than %d requests", borrow.MaxRequests)
	}
	requests := make([]borrow.Request, len(in.GetRequests()))
	for i, r := range in.GetRequests() {
		if n := len(r.GetCounter()); n == 0 || n > owner.MaxName {
			return nil, status.Errorf(codes.InvalidArgument, "the name of a counter has %d bytes", n)
		}
		requests[i] = borrow.Request{
			Counter: r.GetCounter(), Rule: algorithm.RuleID(r.GetRule()), Region: r.GetRegion(),
			Lease: r.GetLease(), Number: r.GetNumber(), Spent: r.GetSpent(), Right: r.GetRight(), Want: max(0, r.GetWant()),
			Owed: min(max(0, r.GetOwed()), limit.MaxLimit), Held: max(0, r.GetHeld()),
		}
	}
	out := new(peerpb.LeaseReplies)
	for _, r := range lend(ctx, requests) {
		reply := new(peerpb.LeaseReplies_Reply)
		if r != nil {
			reply = &peerpb.LeaseReplies_Reply{
				Decided: true, Unknown: r.Unknown, Right: r.Right, Free: r.Free, ResetAfter: int64(r.ResetAfter), RetryAfter: int64(r.RetryAfter),
			}
		}
		out.Replies = append(out.Replies, reply)
	}
	return out, nil
}

// Lender is the client of a node or of a region.
type Lender interface {
	Lease(ctx context.Context, in *peerpb.LeaseRequests, opts ...grpc.CallOption) (*peerpb.LeaseReplies, error)
}

var errCount = errors.New("the number of replies differs from the number of requests")

// Ask makes a call. A reply is nil if there is none, or if no lender could have given it.
func Ask(ctx context.Context, lender Lender, requests []borrow.Request) ([]*borrow.Reply, error) {
	in := new(peerpb.LeaseRequests)
	for _, r := range requests {
		in.Requests = append(in.Requests, &peerpb.LeaseRequests_Request{
			Counter: r.Counter, Rule: uint64(r.Rule), Region: r.Region, Lease: r.Lease, Number: r.Number, Spent: r.Spent, Right: r.Right, Want: r.Want,
			Owed: r.Owed, Held: r.Held,
		})
	}
	out, err := lender.Lease(ctx, in)
	if err != nil {
		return nil, err
	}
	if len(out.GetReplies()) != len(requests) {
		return nil, errCount
	}
	replies := make([]*borrow.Reply, len(requests))
	for i, r := range out.GetReplies() {
		asked := &requests[i]
		if possible := asked.Right <= r.GetRight() && r.GetRight() <= max(asked.Right, asked.Spent+asked.Want); r.GetDecided() && (r.GetUnknown() || possible) {
			replies[i] = &borrow.Reply{
				Unknown: r.GetUnknown(), Right: r.GetRight(), Free: min(max(0, r.GetFree()), limit.MaxLimit),
				ResetAfter: wait(r.GetResetAfter()), RetryAfter: wait(r.GetRetryAfter()),
			}
		}
	}
	return replies, nil
}

func wait(ns int64) time.Duration { return min(max(0, time.Duration(ns)), limit.MaxWindow) }
