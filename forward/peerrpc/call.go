package peerrpc

import (
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// followFor is how long after its deadline a parked call may still be answered. The answer says whether the call has
// to be reported.
const followFor = time.Second

func batchConfig(now func() int64) batch.Config {
	return batch.Config{
		Now: now, Prompt: true, StalledAfter: time.Duration(transfer.FenceAfter), FollowFor: followFor,
		NotSent: forward.ErrAbsent, Overloaded: forward.ErrOverloaded,
		Overdue: forward.ErrTimeout, Timeout: forward.ErrTimeout, Lost: forward.ErrUnreachable,
	}
}

// Ask implements forward.Peer. The calls enter the frames together, beside those of other
// callers.
func (c *conn) Ask(calls []owner.Call, rules bool, deadline int64, to *batch.Inbox, first int) {
	if c.calls.State() == batch.Connecting {
		c.turn.hurry()
	}
	e := c.calls.Enter(deadline)
	defer e.Leave()
	refused := false
	for from := 0; from < len(calls); {
		end := owner.GroupEnd(calls, from)
		if err := c.add(&e, calls[from:end], rules, to, first+from); err != nil {
			refused = true
			for i := from; i < end; i++ {
				to.Put(first+i, &batch.Answer{Err: err})
			}
		}
		from = end
	}
	if refused {
		to.Ring()
	}
}

// Silence returns for how long the node has missed deadlines without sending anything. The router uses it to
// tell a busy node from one that is down.
func (c *conn) Silence() time.Duration { return c.calls.Silence() }

// HeardAt returns when the node last answered any call.
func (c *conn) HeardAt() int64 { return c.calls.HeardAt() }

// add puts calls into one frame that are decided together, or a single one.
func (c *conn) add(e *batch.Entry, calls []owner.Call, rules bool, to *batch.Inbox, first int) error {
	var r record // used for one after the other: it is large
	size := 0
	for i := range calls {
		r.describe(calls, i, rules)
		if !r.valid() || len(r.name) > maxName || len(r.body) > maxBody {
			return forward.ErrRejected
		}
		size += r.maxSize()
		if calls[i].Claim != nil {
			size += maxClaimBytes
		}
	}
	if len(calls) > 1 && (len(calls) > limit.MaxLimits || size > batch.MaxBytes) {
		return forward.ErrNoGroup
	}
	// The age of a Refund, which is not joined, does not grow while it waits for a stream. With too
	// small a one the owner would give back too much.
	if r.hasAge() && c.calls.State() != batch.Up {
		return forward.ErrAbsent
	}
	if err := e.Reserve(len(calls), size); err != nil {
		return err
	}
	for i := range calls {
		if len(calls) > 1 { // r still describes a single call
			r.describe(calls, i, rules)
		}
		frame := e.Bytes()
		if calls[i].Claim != nil {
			frame = appendClaim(frame, calls[i].Claim)
		}
		e.Add(to, first+i, appendRecord(frame, &r))
	}
	return nil
}

// describe makes r the i-th of calls that are decided together. Whether a call is a shadow matters only to
// the other calls.
func (r *record) describe(calls []owner.Call, i int, rules bool) {
	c := &calls[i]
	r.mode, r.rule, r.cost, r.name = c.Mode, c.Rule.ID(), c.Cost, c.Counter
	r.joined, r.shadow, r.hold = i > 0, c.Look || c.Shadow && len(calls) > 1, c.Hold
	r.detail = detailOf(c)
	r.window = c.Window
	r.async = c.Rule.Durability == limit.DurabilityAsync
	if rules {
		r.body = algorithm.EncodeSpec(c.Rule.Spec)
	}
}
