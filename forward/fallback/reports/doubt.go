package reports

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/owner"
)

// MaxDoubt is how long a queue waits to learn whether an owner has counted a call after its deadline. If
// the owner's process has crashed, the doubt ends at once.
const MaxDoubt = 30 * time.Second

// MaxDoubtAtStop is the same for a node that stops. Only its own connections can bring the answers, so it cannot hand
// these calls to another node. The time covers any stall that is too short for a takeover.
const MaxDoubtAtStop = 2 * time.Second

// A doubt is a call that was sent to an owner, which may still count it. If its request was allowed, the call is
// reported once it is certain to be uncounted. If its request was denied, the call is refunded if the owner counts it.
type doubt struct {
	call  owner.Call
	since int64

	allowed   int64 // the part of the cost that has to be counted; the rest has to be given back
	chargedAt int64 // the time as of which a refund applies
	outcome   func() (counted hold.RefundKind, known bool)
}

// AddUnlessCounted is like Add for a call that its owner has received and may yet answer. The queue polls
// outcome, which must not block. It must say counted unless the call is certain to be uncounted. If the outcome is not
// known within MaxDoubt, the call is dropped, because a report could count it twice.
func (q *Queue) AddUnlessCounted(now int64, c *owner.Call, outcome func() (counted, known bool)) {
	asRefund := func() (hold.RefundKind, bool) {
		counted, known := outcome()
		if counted {
			return hold.Unconfirmed, known
		}
		return hold.NoRefund, known
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.addDoubt(&doubt{call: *c, since: now, allowed: c.Cost, chargedAt: now, outcome: asRefund}, q.memory) {
		q.dropped.Add(c.Cost)
	}
}

// HasDoubts reports whether the queue still waits for the outcome of a call.
func (q *Queue) HasDoubts() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.doubts) > 0
}

// addDoubt reports whether the doubt fits into the given memory.
func (q *Queue) addDoubt(d *doubt, memory int64) bool {
	if !q.reserve(doubtBytes+len(d.call.Counter), memory) {
		return false
	}
	d.call.Counter = slices.Clone(d.call.Counter)
	d.call.Claim = nil
	q.doubts = append(q.doubts, *d)
	return true
}

// cancelDoubt takes a refunded cost out of an allowed call that is in doubt.
func (q *Queue) cancelDoubt(id owner.ID, cost int64) bool {
	i := slices.IndexFunc(q.doubts, func(d doubt) bool { return d.call.ID == id && d.allowed >= cost })
	if i < 0 {
		return false
	}
	if counted, _ := q.doubts[i].outcome(); counted != hold.NoRefund {
		return false // the owner has to refund it
	}
	q.doubts[i].allowed -= cost
	return true
}

// resolveDoubts queues the reports of the calls whose outcome is known. It drops the other calls that have been in doubt
// since before giveUpAt.
func (q *Queue) resolveDoubts(now, giveUpAt int64) {
	type resolved struct {
		doubt
		counted hold.RefundKind
	}
	var ended []resolved
	q.removeDoubts(func(d *doubt) bool {
		counted, known := d.outcome()
		if known {
			ended = append(ended, resolved{*d, counted})
		}
		return known || d.since < giveUpAt
	})
	for i := range ended {
		q.reportResolved(now, &ended[i].doubt, ended[i].counted)
	}
}

func (q *Queue) reportResolved(now int64, d *doubt, counted hold.RefundKind) {
	call := d.call
	switch {
	case counted == hold.NoRefund && d.allowed > 0:
		call.Cost = d.allowed
		q.addAllowed(d.since, &call)
	case counted != hold.NoRefund && d.allowed < call.Cost:
		call.Cost -= d.allowed
		q.addRefund(now, d.chargedAt, &call, counted)
	}
}

func (q *Queue) removeDoubts(remove func(*doubt) bool) {
	q.doubts = slices.DeleteFunc(q.doubts, func(d doubt) bool {
		if !remove(&d) {
			return false
		}
		q.release(doubtBytes + len(d.call.Counter))
		return true
	})
	if len(q.doubts) == 0 {
		q.doubts = nil
	}
}
