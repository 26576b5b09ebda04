package forward

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// LostRefund is the reason that an Observer is told for a refund that was dropped.
const LostRefund = "refund"

// refundOnce implements fallback.Refunds for a router whose Config has none.
type refundOnce struct{ router *Router }

func (o refundOnce) Refund(now, chargedAt int64, c *owner.Call, outcome func() (hold.RefundKind, bool)) {
	if counted, _ := outcome(); counted != hold.NoRefund {
		refund := algorithm.Charge{Counter: slices.Clone(c.Counter), Rule: c.Rule, Cost: c.Cost, Mode: algorithm.Refund, Age: time.Duration(now - chargedAt)}
		o.router.Settle(owner.Call{Charge: refund}, false, batch.NewInbox())
		o.router.Refunded(c.ID)
	}
}

// answerRefund answers a Refund into v if its caller need not wait for the owner.
func (r *Router) answerRefund(now int64, c *owner.Call, v *limit.Verdict) bool {
	switch {
	case c.IsReport():
		return false
	case r.decider.CancelUnreported(now, c, v):
		return true
	case c.Age == 0: // only the refunds of denied requests have an age
		return false
	}
	take := *c
	take.Mode = algorithm.Take
	began := now - int64(c.Age)
	if r.leases == nil || !r.leases.Return(began, &take) { // the owner may not know yet what the lease has allowed
		r.decider.Refund(now, began, &take)
	}
	*v = limit.Verdict{Allowed: true, Source: limit.SourceForwarded, Rule: c.Rule.Public(), Limit: c.Rule.Capacity()}
	return true
}

// Refunded tells the router that the owner of a counter has applied a refund from Config.Refunds.
func (r *Router) Refunded(id owner.ID) {
	r.forget(id)
	r.decider.NoteRefunded(r.cfg.Now(), id)
}

// noteExtended records the extended deadline of a dispatch for AwaitAnswers.
func (r *Router) noteExtended(deadline int64) {
	latest := r.extendedUntil.Load()
	for latest < deadline && !r.extendedUntil.CompareAndSwap(latest, deadline) {
		latest = r.extendedUntil.Load()
	}
}

// AwaitAnswers waits until the calls that are under way have their answers, so that Reports and Refunds have all that
// they need. It waits no longer than the deadline of a check. The caller must have stopped new checks.
func (r *Router) AwaitAnswers() {
	const step = time.Millisecond
	ticker := time.NewTicker(step)
	defer ticker.Stop()
	extended := time.Duration(r.extendedUntil.Load() - r.cfg.Now())
	longest := max(r.cfg.Deadline, extended) + 10*step
	for waited := time.Duration(0); r.openDispatches.Load() > 0 && waited < longest; waited += step {
		<-ticker.C
	}
}
