package forward

import (
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/admission"
	"github.com/ringlimit/ringlimit/internal/base/localonly"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Reports takes the calls that on_failure has allowed, so that their owners count them later. Its methods must
// be safe for concurrent use and quick, and must keep nothing of the call.
type Reports interface {
	// Add takes a call that no owner has counted.
	Add(now int64, c *owner.Call)
	// AddUnlessCounted takes a call that an owner may still count. The function says what is known so far.
	AddUnlessCounted(now int64, c *owner.Call, outcome func() (counted, known bool))
	// Cancel takes the cost of a refund out of the reports that no owner has acknowledged, if it can.
	Cancel(refund *owner.Call) bool
}

// A failedCall is a call that has no owner's verdict, and that must be reported if on_failure allows it.
type failedCall struct {
	k       int        // its index in the round
	call    owner.Call // as it was before on_failure changed it
	outcome func() (counted, known bool)
}

// toReport returns the k-th call, which has failed, if it would have to be reported. Call it before on_failure answers.
func (r *round) toReport(k int) (_ failedCall, ok bool) {
	c, result := &r.calls[k], &r.results[k]
	switch {
	case r.router.cfg.Reports == nil, c.Mode != limit.Take:
	case result.Taken: // this node has counted the call, and only waited for the replica or the disk
	case c.Hold.Kind != limit.NoHold, c.Rule.Algorithm == limit.Concurrency: // the hold's own Settle has the cost
	case c.Rule.IsBlock(): // only an owner starts a block
	case errors.Is(result.Err, owner.ErrFull): // a report would find no room either
	case localonly.Is(r.ctx), admission.CallerHasLeft(r.ctx):
	default:
		return failedCall{k: k, call: *c, outcome: r.lateOutcome(k)}, true
	}
	return failedCall{}, false
}

// lateOutcome returns a function that says whether the owner has counted the k-th call after its deadline.
// The result is nil if no answer can come.
func (r *round) lateOutcome(k int) func() (counted, known bool) {
	own, sent := errors.AsType[*batch.Unanswered](r.results[k].Err)
	if !sent {
		return nil
	}
	first := k
	for r.calls[first].Joined {
		first--
	}
	var group []*batch.Unanswered // a denial of any of these means that nothing was counted
	for i, end := first, owner.GroupEnd(r.calls, first); i < end; i++ {
		if other, ok := errors.AsType[*batch.Unanswered](r.results[i].Err); ok && !r.calls[i].Shadow {
			group = append(group, other)
		}
	}
	return func() (counted, known bool) {
		fate := own.Fate()
		if fate != batch.Counted {
			return false, fate != batch.Pending
		}
		for _, other := range group {
			if fate := other.Fate(); fate != batch.Counted {
				return false, fate != batch.Pending
			}
		}
		return true, true
	}
}

// reportAllowed passes on a call that on_failure has allowed.
func (r *Router) reportAllowed(f failedCall) {
	if f.outcome == nil {
		r.cfg.Reports.Add(r.cfg.Now(), &f.call)
		return
	}
	if counted, _ := f.outcome(); !counted {
		r.cfg.Reports.AddUnlessCounted(r.cfg.Now(), &f.call, f.outcome)
	}
}

// refundUnreported answers a Refund into v if this node can take its cost out of its undelivered reports.
// The owner then hears of neither the charge nor the refund, and need not be reachable.
func (r *Router) refundUnreported(now int64, c *owner.Call, v *limit.Verdict) bool {
	isReset := c.Cost == limit.MaxCost
	if r.cfg.Reports == nil || isReset || !r.cfg.Reports.Cancel(c) {
		return false
	}
	r.corrections.refund(now, c)
	*v = r.fallback.refundShare(now, *c, r.sharers())
	v.Rule = c.Rule
	return true
}

// AwaitAnswers waits until the calls that are under way have their answers, so that Reports has all that
// on_failure allows. It waits no longer than the deadline of a check. The caller must have stopped new checks.
func (r *Router) AwaitAnswers() {
	const step = time.Millisecond
	ticker := time.NewTicker(step)
	defer ticker.Stop()
	for waited := time.Duration(0); r.openRounds.Load() > 0 && waited < r.cfg.Deadline+10*step; waited += step {
		<-ticker.C
	}
}
