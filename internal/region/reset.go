package region

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// resetsPerCall is how many counters one message resets. It leaves room for the longest names.
const resetsPerCall = 64

// Reset has the other regions reset counters of global limits, and returns the names of the regions
// that did not confirm it. A node without links reaches none.
func (r *Regions) Reset(ctx context.Context, counters []algorithm.Charge) (unreached []string) {
	p := r.current()
	own := r.cfg.Name
	if p.history != nil {
		own = p.history.Region
	}
	list := p.set.Regions()
	failed := each.AtOnce(list, func(other rules.Region) bool {
		if other.Name == own || other.Gone {
			return false
		}
		l := r.links.Load().to(other.Name)
		return l == nil || !l.reset(ctx, counters)
	})
	for i, other := range list {
		if failed[i] {
			unreached = append(unreached, other.Name)
		}
	}
	return unreached
}

// reset reports whether the region has reset all the counters.
func (l *link) reset(ctx context.Context, counters []algorithm.Charge) bool {
	state := l.state.Load()
	if state.client == nil || state.naming != l.cfg.Naming() { // the client would have other counters there
		return false
	}
	ctx, cancel := l.call(ctx)
	defer cancel()
	for some := range slices.Chunk(counters, resetsPerCall) {
		in := new(peerpb.ResetCountersRequest)
		for _, c := range some {
			in.Counters = append(in.Counters, &peerpb.ResetCountersRequest_Counter{Name: c.Counter, Rule: uint64(c.Rule.ID())})
		}
		if _, err := state.client.ResetCounters(ctx, in); err != nil {
			return false
		}
	}
	return true
}

// ResetCounters resets counters for a listed region. As with a loan, each must belong to a global rule
// that both regions agree on.
func (s server) ResetCounters(ctx context.Context, in *peerpb.ResetCountersRequest) (*peerpb.ResetCountersResponse, error) {
	from, err := caller(ctx)
	if err != nil {
		return nil, err
	}
	r := s.regions
	p := r.current()
	if r.cfg.Reset == nil || !r.linked(p) || !p.lists(from) {
		return nil, status.Error(codes.FailedPrecondition, "this node does not take resets from the caller's region")
	}
	var counters []algorithm.Charge
	for _, c := range in.GetCounters() {
		rule := p.set.GlobalRules(*r.idsByHash.Load()).WithID(c.GetName(), algorithm.RuleID(c.GetRule()))
		if rule == nil {
			return nil, status.Error(codes.FailedPrecondition, "this region does not have the same global rule")
		}
		counters = append(counters, algorithm.Charge{Counter: c.GetName(), Rule: rule})
	}
	if err := r.cfg.Reset(ctx, from, counters); err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return new(peerpb.ResetCountersResponse), nil
}
