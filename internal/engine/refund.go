package engine

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/requests/refundable"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// beginRefund returns a scratch for a refund. Its cost stays below MaxCost, which an owner takes for a reset.
func (e *Engine) beginRefund(req *limit.Request) *scratch {
	s := e.begin(req, algorithm.Refund)
	s.terms.Cost = min(s.terms.Cost, limit.MaxCost-1)
	return s
}

// Refund gives req.Cost back to each limit that applies to req.
func (e *Engine) Refund(ctx context.Context, req limit.Request) (v limit.Verdict, err error) {
	s := e.beginRefund(&req)
	defer e.release(s)
	err = e.decide(ctx, e.rules(), &req, s, &v)
	return v, err
}

// RefundCharged gives back what a Check of req has charged. checked is the verdict of that Check.
func (e *Engine) RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error) {
	charged := verdicts.Charged(&checked)
	if req.Peek || req.Cost == free.Cost || len(charged) == 0 {
		return limit.Verdict{Allowed: true}, nil
	}
	s := e.beginRefund(&req)
	defer e.release(s)
	s.terms.Age = requests.UndoAge(ctx)
	if err := e.match(e.rules(), &req, &s.matches); err != nil {
		return limit.Verdict{}, err
	}
	isHeld := refundable.IsHeld(&checked)
	s.matches.Winners = slices.DeleteFunc(s.matches.Winners, func(w match.Winner) bool { return !wasCharged(w.Rule, charged, isHeld) })
	if err := e.ask(ctx, s); err != nil {
		return limit.Verdict{}, err
	}
	e.cfg.Metrics.Decided(&s.verdict[0], s.stripe)
	return s.verdict[0], nil
}

// wasCharged reports whether an allowed check has charged the rule, given the charged rules in its verdict.
// Rules are compared by name, because a rule may have changed since the check, and because the Go client
// knows only the names. isHeld says that the check was held as a refundable request.
func wasCharged(rule *algorithm.Rule, charged []*algorithm.Rule, isHeld bool) bool {
	if rule.Quiet && !rule.Holds() { // verdicts leave out quiet limits that allow
		return !isHeld || !holdsRefundable(rule)
	}
	return slices.ContainsFunc(charged, func(r *algorithm.Rule) bool {
		return r.Name == rule.Name && (r.Tier == rule.Tier || r.Tier == verdicts.AnyTier)
	})
}
