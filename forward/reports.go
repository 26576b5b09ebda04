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

// Reports takes the calls that on_failure has allowed, so that their owners count them later. Its methods must
// be safe for concurrent use and quick, and must keep nothing of the call.
type Reports interface {
	// Add takes a call that no owner has counted.
	Add(now int64, c *owner.Call)
	// AddUnlessCounted takes a call that an owner may still count. The function says what is known so far. It
	// says counted if the owner may have counted the call and cannot be asked.
	AddUnlessCounted(now int64, c *owner.Call, outcome func() (counted, known bool))
	// Cancel takes the cost of a refund out of the reports that no owner has acknowledged, if it can.
	Cancel(refund *owner.Call) bool
}

// Refunds takes the calls of denied requests, so that their owners give the cost back. It is used like Reports.
type Refunds interface {
	// Refund takes a call that an owner has counted at chargedAt or later, or may still count. The function says what
	// is known so far.
	Refund(now, chargedAt int64, c *owner.Call, outcome func() (counted hold.RefundKind, known bool))
}

// LostRefund is the reason that an Observer is told for a refund that was dropped.
const LostRefund = "refund"

// refundOnce implements Refunds for a router whose Config has none.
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

// noteExtended records the extended deadline of a round for AwaitAnswers.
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
	for waited := time.Duration(0); r.openRounds.Load() > 0 && waited < longest; waited += step {
		<-ticker.C
	}
}
