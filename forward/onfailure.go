package forward

import (
	"context"
	"errors"

	"github.com/ringlimit/ringlimit/internal/base/admission"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// onFailure answers the k-th call, which no owner has decided. It may change the call.
func (r *round) onFailure(k int) (limit.Verdict, error) {
	router, c := r.router, &r.calls[k]
	asked, err := r.states[k].node, r.results[k].Err
	if errors.Is(err, context.Canceled) || c.Mode == limit.Settle {
		return limit.Verdict{}, err // nobody waits for an answer
	}
	router.cfg.Observer.ForwardFailed(Reason(err))
	router.outage.failed(r.began, asked, err)
	if c.Mode == limit.Refund {
		return limit.Verdict{}, err
	}
	if v, denied := router.denyOverLimit(r.began, c, asked, err); denied {
		return v, nil
	}
	q := r.inquiry(k)
	if q == nil {
		return router.fallback.decide(r.began, c, router.sharers()), nil
	}
	return r.decideByCopies(k, q), nil
}

// decideByCopies answers a call for on_failure: local. The node's share decides only if no copy does.
func (r *round) decideByCopies(k int, q *inquiry) (v limit.Verdict) {
	c, fallback, sharers := &r.calls[k], r.router.fallback, r.router.sharers()
	isHold := c.Hold.Kind != limit.NoHold
	counted := r.results[k].Taken
	if !isHold {
		q.outcome = r.lateOutcome(k)
	}
	if q.outcome != nil {
		counted, _ = q.outcome()
	}
	counted = counted && q.look.Step == owner.TallyTake && !isHold

	q.decided = counted || q.opinion.Decides
	switch {
	case counted:
		v = fallback.withinCapacity(r.began, c, q.verdictOfCounted(), sharers)
	case q.decided:
		v = fallback.withinCapacity(r.began, c, q.verdictFor(c), sharers)
	default:
		v = fallback.decide(r.began, c, sharers)
	}

	q.allowed = v.Allowed && c.Mode == limit.Take && !counted && !admission.CallerHasLeft(r.ctx)
	if q.allowed && isHold {
		r.router.corrections.rememberHold(c.Hold, q)
	}
	return v
}

// verdictOfCounted allows a call that its owner has counted, and whose verdict waits for the replica or the disk. The
// copies may contain the call already, so their denial means only that nothing is left.
func (q *inquiry) verdictOfCounted() limit.Verdict {
	seen := &q.opinion.Verdict
	return limit.Verdict{Allowed: true, Limit: q.look.Rule.Capacity(), Remaining: seen.Remaining, Delay: seen.Delay, ResetAfter: seen.ResetAfter}
}

// verdictFor returns the copies' verdict for a call.
func (q *inquiry) verdictFor(c *owner.Call) limit.Verdict {
	v := q.opinion.Verdict
	switch {
	case v.Reason == limit.CostExceedsLimit && c.Least() <= c.Rule.LargestCost():
		v.Reason = limit.Unavailable // the owner could borrow from other regions
	case !v.Allowed || q.look.Step != owner.TallyTake:
	case c.Mode == limit.Peek: // another limit has denied the request since the looks were sent
		v.Remaining = min(v.Limit, v.Remaining+q.look.Cost)
	case c.Hold.Kind != limit.NoHold:
		v.Held = q.look.Cost
		v.InUse += v.Held
	}
	return v
}

// undoFallback takes back what on_failure: local has allowed for the k-th call.
func (r *round) undoFallback(k int) {
	now, q := r.router.cfg.Now(), r.inquiry(k)
	if q != nil {
		q.allowed = false
	}
	if q == nil || !q.decided {
		r.router.fallback.refund(now, r.began, &r.calls[k])
	}
	r.router.fallback.refundCapacity(now)
}
