package node

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// Refund gives req.Cost back to each limit that matches.
func (n *Node) Refund(ctx context.Context, req limit.Request) (v limit.Verdict, err error) {
	err = n.decide(ctx, nil, &req, limit.Refund, &v, nil)
	return v, err
}

// RefundCharged gives back what a Check of req has charged, which got the verdict checked.
func (n *Node) RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error) {
	charged := checked.Charged()
	if req.Peek || len(charged) == 0 {
		return limit.Verdict{Allowed: true}, nil
	}
	if n.gone.Load() {
		return limit.Verdict{}, forward.ErrLeft
	}
	if err := n.namer.Check(&req); err != nil {
		return limit.Verdict{}, err
	}
	s := n.scratch.Get().(*scratch)
	defer n.release(s)
	if err := s.match(n.Rules(), &req); err != nil {
		return limit.Verdict{}, err
	}
	s.matches.Winners = slices.DeleteFunc(s.matches.Winners, func(w rules.Winner) bool {
		// A quiet limit has admitted, or it would be in the verdict. One that can hold was charged only if its
		// namesake was, the rule that it is made from.
		return (!w.Rule.Quiet || w.Rule.Holds()) && !slices.ContainsFunc(charged, func(r *limit.Rule) bool { return sameLimit(r, w.Rule) })
	})
	if err := n.ask(ctx, s, req.Units(), limit.Refund); err != nil {
		return limit.Verdict{}, err
	}
	n.metrics.Decided(&s.verdict[0], s.stripe)
	return s.verdict[0], nil
}

// sameLimit compares what a rule is called. Since the check it may have been changed, and
// has kept its counters; and a client of ours knows no more of it.
func sameLimit(a, b *limit.Rule) bool { return a.Name == b.Name && a.Tier == b.Tier }
