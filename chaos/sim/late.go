package sim

import (
	"errors"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// connectionEnds is how long it takes a node to close a connection on which an answer is missing.
	connectionEnds = 2 * s
	// askReceiptsFor is how long the node then tries to get the owner's receipts, as in package peerrpc.
	askReceiptsFor = 20 * s
)

// hear takes an owner's verdict.
func (c *check) hear() {
	c.answered = true
	if c.over {
		return
	}
	c.over, c.heard = true, true
	w := c.from.w
	c.from.gateway.note(c)
	switch {
	case c.visit != nil:
		c.visit.finishIfAnswered()
	case c.verdict.Allowed:
		c.key.byOwners = append(c.key.byOwners, c.decided+start)
		w.mayRefund(c)
	default:
		w.mayBlock(c)
	}
}

// timeOut answers a check that no owner has decided in time. A paused gateway answers when it wakes.
func (c *check) timeOut() {
	n := c.from
	n.run(func() {
		if n.boots != c.run || c.key.isBlock() { // only an owner begins a block
			return
		}
		n.gateway.inquire(c)
		if c.key.meter != nil {
			n.holder.deciding = c
			c.knownCounted = true // unless it is reported
		}
		v := n.gateway.finish([]*check{c})[0].Verdict
		byCopies := c.toldCounted || c.inquiry.Decides()
		if c.key.meter != nil {
			n.w.metering.decided(c, v.Allowed, byCopies)
			return
		}
		n.w.note("%d %s: on_failure for %s: %v\n", n.w.now, n.id, c.key.name, v.Allowed)
		if v.Allowed {
			c.key.byFallback = append(c.key.byFallback, n.w.now+start)
		}
		if v.Allowed && c.key.slack >= 0 && len(n.w.cut)+len(n.w.filtered) > 0 {
			c.key.inSplit.add(byCopies)
		}
	})
}

var errNoVerdict = errors.New("no owner has answered")

// result is what the gateway knows of a check at the end of its request.
func (c *check) result() owner.Result {
	switch {
	case c.heard:
		return owner.Result{Verdict: c.verdict, Taken: c.verdict.Allowed}
	case c.key.meter != nil && c.away && c.from.w.cfg.flaw != noDoubts:
		return owner.Result{Err: lateAnswerError{c}}
	}
	return owner.Result{Err: errNoVerdict}
}

// lateAnswerError implements fallback.Unanswered, as package batch does for real connections.
type lateAnswerError struct{ c *check }

func (lateAnswerError) Error() string     { return "the owner's answer is late" }
func (e lateAnswerError) Confirmed() bool { return e.c.answered }

func (e lateAnswerError) Fate() batch.Fate {
	c := e.c
	if c.fate == batch.Pending {
		c.fate = c.findFate()
	}
	if c.fate == batch.Unknown && c.from.w.cfg.flaw == reportedDoubts {
		return batch.Failed
	}
	return c.fate
}

// staysInDoubt reports whether on_failure has allowed a check, and its gateway could never learn whether the owner has
// counted it. Such a check is not reported.
func (c *check) staysInDoubt() bool {
	if !c.byFallback || !c.followed {
		return false
	}
	return c.fate == batch.Unknown || c.fate == batch.Pending && c.reporter.handedOn
}

// findFate returns what the gateway can know by now of a check that has missed its deadline.
func (c *check) findFate() batch.Fate {
	w := c.from.w
	asksFrom := c.deadline + connectionEnds
	switch {
	case c.toldCounted, c.answered && c.verdict.Allowed:
		return batch.Counted
	case c.answered:
		return batch.Denied
	case !c.away:
		return batch.Failed
	case w.now <= asksFrom:
		return batch.Pending
	case !c.sentTo.up, c.sentTo.boots != c.sentToRun, w.now > asksFrom+askReceiptsFor:
		return batch.Unknown
	case !c.from.canAsk(c.sentTo):
		return batch.Pending
	case c.verdict.Allowed: // it has a receipt
		return batch.Counted
	}
	return batch.Failed
}
