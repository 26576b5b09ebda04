package client

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

const settleMethod = "/ringlimit.v1.Holds/Settle"

// adoptWithin is the ttl of an acquired hold that no stream keeps yet.
const adoptWithin = 5 * time.Second

// takeHolds returns the answer with its holds. It holds nothing after an error.
func (c *Client) takeHolds(ctx context.Context, a *acquisition, acquired *wire.Acquired) (wait.Answer, error) {
	answer := acquired.Answer
	if !answer.Verdict.Allowed || !a.Holds {
		return answer, nil
	}
	units, slots := resumptions(&a.Waiter, &answer.Verdict)
	if acquired.HeldSlots == (wire.AcquiredHold{}) {
		units = append(units, slots...) // the first keeps its real cost even if the client closes during a move
	}
	var unitsErr, slotsErr error
	answer.Hold, unitsErr = c.takeHold(ctx, a, acquired, acquired.Held, units)
	answer.Slots, slotsErr = c.takeHold(ctx, a, acquired, acquired.HeldSlots, slots)
	if err := cmp.Or(unitsErr, slotsErr); err != nil {
		answer.Hold.Settle(0)
		answer.Slots.Settle(0)
		return wait.Answer{}, err
	}
	return answer, nil
}

// takeHold makes one of the holds that a node has named like any other hold of the client. resume has the requests with
// which another node would hold the same.
func (c *Client) takeHold(ctx context.Context, a *acquisition, acquired *wire.Acquired, held wire.AcquiredHold, resume []limit.Request) (*limit.Hold, error) {
	if held == (wire.AcquiredHold{}) {
		return nil, nil
	}
	if len(resume) == 0 { // only from a node that does not keep to the protocol
		resume = []limit.Request{resumption(&a.Checks[0], &acquired.Verdict)}
	}
	if held.ID != "" || a.session == nil {
		return c.adopt(ctx, held.ID, resume)
	}
	hs := c.holds
	hs.enter(&ticket{number: held.Number, session: a.session, atOwner: acquired.AtOwner})
	hs.mu.Lock()
	defer hs.mu.Unlock()
	t := hs.take(held.Number)
	if t == nil { // this process was paused for so long that the hold has been released
		return nil, errNotResumed
	}
	h := &hold{resume: resume[0], others: resume[1:], owner: acquired.Verdict.Owner, isAcquired: true}
	return &hs.attach(h, t).Hold, nil
}

// adopt replaces a hold that a node keeps under an id by holds on the client's streams. A proxy that balances single
// calls may have sent the request to another node than the stream.
func (c *Client) adopt(ctx context.Context, id string, resume []limit.Request) (*limit.Hold, error) {
	adopted, err := c.resumeAll(ctx, resume)
	_, _ = c.callAnyNode(context.WithoutCancel(ctx), settleMethod, wire.AppendSettle(nil, id, 0)) // otherwise it ends with its ttl
	return adopted, err
}

// disown releases the hold that a session may have got for a request whose answer has not arrived. The release can
// overtake the request, so a ticket that nobody claims repeats it later.
func (hs *holds) disown(s *session, number uint64) {
	if s == nil || number == 0 {
		return
	}
	hs.enter(&ticket{number: number, session: s})
	release := wire.Settle{Session: s.id, Number: number}
	_ = s.node.settle(&release, hs.client.deadline(context.Background()), batch.NewInbox())
}

// resumptions returns the requests that have another node hold what a waiter holds by its verdict. The requests for
// concurrency limits are returned separately.
func resumptions(w *wait.Waiter, v *limit.Verdict) (units, slots []limit.Request) {
	limits := slices.Clone(verdicts.Limits(v))
	for _, check := range w.Checks {
		if check.Limit == nil {
			if check.Cost == 0 && w.Cost > 0 {
				check.Cost, check.Estimate = w.Cost, 0
			}
			units = append(units, resumption(&check, v))
			if w.SplitsHold { // a request cannot ask the rules only for slots, so it asks for as little else as it can
				check.Cost, check.Estimate = 0, 1
				slots = append(slots, resumption(&check, new(limit.Verdict)))
			}
			continue
		}
		i := slices.IndexFunc(limits, func(l limit.Verdict) bool { return l.Held > 0 && l.Rule != nil && l.Rule.Name == check.Limit.Name })
		if i < 0 {
			continue
		}
		check.Cost, check.Estimate = limits[i].Held, 0
		limits[i].Held = 0 // the group may have this limit again, with another key
		if check.Limit.Algorithm == limit.Concurrency {
			slots = append(slots, resumption(&check, v))
		} else {
			units = append(units, resumption(&check, v))
		}
	}
	return units, slots
}
