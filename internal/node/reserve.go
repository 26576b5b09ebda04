package node

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// Reserve is Check for a request that holds its limits until it is settled. The Hold is nil if the request is
// refused, or no limit holds anything.
func (n *Node) Reserve(ctx context.Context, req limit.Request) (h *limit.Hold, v limit.Verdict, err error) {
	var held *hold.Hold
	if err = n.decide(ctx, nil, &req, limit.Take, &v, &held); held != nil {
		h = &held.Hold
	}
	return h, v, err
}

// reservation is the terms of a request that is reserved, and its hold once it has one.
type reservation struct {
	on    bool
	terms limit.Request // only what Rule.Reservation reads
	hold  *hold.Hold
}

func (r *reservation) begin(req *limit.Request) {
	r.on = true
	r.terms.Cost, r.terms.Estimate, r.terms.AsRuled, r.terms.Resume = req.Cost, req.Estimate, req.AsRuled, req.Resume
}

// withoutCharged leaves out the limits of a resumed request that its first node has charged.
func (r *reservation) withoutCharged(winners []rules.Winner) []rules.Winner {
	if !r.terms.Resume {
		return winners
	}
	return slices.DeleteFunc(winners, func(w rules.Winner) bool {
		kind, _ := w.Rule.Reservation(&r.terms)
		return kind == limit.NoHold || w.Missing != ""
	})
}

// decideHolding is Router.DecideAll for calls of which some may have a kind of hold. The Hold is nil if the request
// is refused, or none has.
func (n *Node) decideHolding(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) (*hold.Hold, error) {
	h, err := n.holds.registry.Begin(calls)
	if err != nil {
		return nil, err
	}
	if err = n.router.DecideAll(ctx, calls, verdicts); h == nil {
		return nil, err
	}
	if err != nil {
		verdicts = nil
	}
	if !n.holds.registry.Conclude(h, calls, verdicts) {
		return nil, err
	}
	return h, nil
}
