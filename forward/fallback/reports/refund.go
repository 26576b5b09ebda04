package reports

import (
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// refundMemory is how full the queue may be for a refund. Any client can cause refunds, and a flood of them must not
// keep allowed requests from being counted.
func (q *Queue) refundMemory() int64 { return q.memory / 2 }

// Refund gives back the cost of a call whose request was denied, if an owner has counted the call. That owner did so
// at chargedAt or later. The queue polls outcome, which must not block, for at most MaxDoubt. It keeps nothing of c.
//
// If the outcome is known, the refund is sent before Refund returns, so that it arrives before the client's next
// request. But while other reports of its partition are waiting, or several are unanswered, it waits its turn and
// merges with the counter's other refunds.
func (q *Queue) Refund(now, chargedAt int64, c *owner.Call, outcome func() (counted hold.RefundKind, known bool)) {
	counted, known := outcome()
	if known && counted == hold.NoRefund {
		return
	}
	q.mu.Lock()
	var due []*hold.Hold
	switch {
	case known:
		q.addRefund(now, chargedAt, c, counted)
		due = q.takePromptly(&q.lanes[c.Partition], now)
	case !q.addDoubt(&doubt{call: *c, since: now, chargedAt: chargedAt, outcome: outcome}, q.refundMemory()):
		q.refundLost()
	}
	q.mu.Unlock()
	q.send(due)
}

// promptPerLane is how many reports of a partition may be unanswered before a refund waits for the next call of Send.
const promptPerLane = 4

// takePromptly adds the lane's next report to the batch that is on its way, if the batch is small.
func (q *Queue) takePromptly(l *lane, now int64) []*hold.Hold {
	unanswered := q.unanswered(l)
	if unanswered == 0 {
		l.sent = nil
	}
	if unanswered >= promptPerLane || len(l.sent) >= perLane {
		return nil
	}
	next := q.take(l, now, 1)
	l.sent = append(l.sent, next...)
	return next
}

func (q *Queue) addRefund(now, chargedAt int64, c *owner.Call, kind hold.RefundKind) {
	if c.Rule.Starts == limit.StartsFirstRequest {
		chargedAt = now // the charge may have opened its window, and an earlier time would lie in the window before
	}
	if !q.add(c, newReport(chargedAt, c, kind), q.refundMemory()) {
		q.refundLost()
	}
}
