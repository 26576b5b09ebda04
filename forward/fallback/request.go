package fallback

import (
	"errors"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A Request has the calls of one request, which are allowed or denied together, and what their owners have said.
type Request struct {
	Began   int64
	Calls   []owner.Call   // Takes or Peeks
	Results []owner.Result // with an error for each call that has no owner's verdict

	// Failure is called for each call with an error.
	Failure func(k int) Failure
}

// A Failure has what the node knows about a call that has no owner's verdict.
type Failure struct {
	Inquiry     *Inquiry // nil if no copy was asked
	OwnerIsBusy bool     // load alone may have made the call fail
	Unreported  bool     // the call must not be counted later, for example because its caller has left
}

// Finish gives each call of a request a verdict. If the request is allowed, it reports the calls that no owner has
// counted. If the request is denied, it gives back whatever was or will be counted, and each verdict says what its
// call would get by itself. Afterwards, Result.Taken says whether the verdict's figures include the cost.
func (d *Decider) Finish(now int64, r *Request) {
	failures := r.failures()
	denied := owner.Refused(r.Calls, r.Results)
	for i := range failures {
		f := &failures[i]
		d.decide(r.Began, f, denied)
		denied = denied || !f.verdict.Allowed && !f.call.Shadow
	}
	if denied {
		d.refundAnswered(now, r)
	}
	for i := range failures {
		f := &failures[i]
		if denied || !f.verdict.Allowed { // a shadow limit may deny a request that is allowed
			d.concludeDenied(now, r, f)
		} else {
			d.concludeAllowed(now, r, f)
		}
		if f.Inquiry != nil {
			d.concludeInquiry(now, r, f)
		}
		r.Results[f.index] = owner.Result{Verdict: f.verdict, Taken: f.inCapacity}
	}
}

// Abandon gives back what is known to be counted for a request whose caller has given up.
func (d *Decider) Abandon(now int64, r *Request) {
	for _, f := range r.failures() {
		d.refundIfCounted(now, r.Began, &f)
	}
	d.refundAnswered(now, r)
}

func (r *Request) failures() (failures []failure) {
	for k := range r.Calls {
		if r.Results[k].Err != nil {
			failures = append(failures, failure{Failure: r.Failure(k), index: k, call: &r.Calls[k], outcome: r.outcomeOf(k)})
		}
	}
	return failures
}

// refundAnswered gives back the calls that owners have allowed in time.
func (d *Decider) refundAnswered(now int64, r *Request) {
	for k := range r.Calls {
		c, result := &r.Calls[k], &r.Results[k]
		if result.Err != nil || !result.Verdict.Allowed || !charges(c) {
			continue
		}
		outcome := r.outcomeOf(k)
		if !outcome.mayBeCounted() {
			continue
		}
		// Such a refund applies to whichever window is open when it arrives, and that may be the next window.
		mayHaveExpired := c.Rule.Starts == limit.StartsFirstRequest && now-r.Began >= int64(result.Verdict.ResetAfter)
		if !mayHaveExpired {
			d.cfg.Refunds.Refund(now, chargedAt(now, r.Began), c, outcome)
		}
		result.Taken = false
		addBack(&result.Verdict, c.Cost)
	}
}

// addBack changes a verdict as if its cost had not been taken.
func addBack(v *limit.Verdict, cost int64) {
	v.Remaining = min(v.Limit, v.Remaining+cost)
	if v.Remaining == v.Limit {
		v.ResetAfter = 0
	}
}

// concludeDenied undoes everything that was charged for a call. A hold is left to its Settle, which has no cost.
func (d *Decider) concludeDenied(now int64, r *Request, f *failure) {
	if f.call.Hold.Kind != algorithm.NoHold {
		d.keepHold(f)
		return
	}
	if f.inShare {
		d.shares.undo(now, r.Began, f.call)
	}
	if f.inCapacity {
		d.capacity.giveBack(now)
		addBack(&f.verdict, f.call.Cost)
		f.inCapacity = false
	}
	d.learnIfCounted(f)
	d.refundIfCounted(now, r.Began, f)
}

// concludeAllowed sees to it that the owner counts a call once, or not at all if its fate stays unknown.
func (d *Decider) concludeAllowed(now int64, r *Request, f *failure) {
	if f.Unreported {
		return
	}
	if f.call.Hold.Kind != algorithm.NoHold {
		d.keepHold(f)
		return
	}
	d.learnIfCounted(f)
	if !followsRequest(f.call) || f.counted {
		return
	}
	outcome := f.outcome.countedIfUnknown(r.lateInGroup(f.index))
	if f.Inquiry != nil {
		f.Inquiry.inTallies = true
		f.Inquiry.outcome = outcome
	}
	hasNoRoom := errors.Is(r.Results[f.index].Err, owner.ErrFull) // a report would find no room either
	if d.cfg.Reports != nil && !hasNoRoom {
		d.report(now, f.call, outcome)
	}
}

func (d *Decider) report(now int64, c *owner.Call, outcome outcome) {
	if !outcome.mayBeCounted() {
		d.cfg.Reports.Add(now, c)
		return
	}
	d.cfg.Reports.AddUnlessCounted(now, c, func() (bool, bool) {
		counted, known := outcome()
		return counted != hold.NoRefund, known
	})
}

// keepHold leaves the estimate of an allowed hold in the tallies until it is settled.
func (d *Decider) keepHold(f *failure) {
	if f.Inquiry == nil || !f.inCapacity {
		return
	}
	f.Inquiry.inTallies = true
	f.Inquiry.outcome = uncounted
	d.holds.add(f.call.Hold, f.Inquiry, f.inShare)
}

// concludeInquiry keeps what the copies have shown, for the calls that will reach no copy.
func (d *Decider) concludeInquiry(now int64, r *Request, f *failure) {
	q := f.Inquiry
	if f.counted || !q.Decides() {
		return
	}
	if q.copyDenial != nil {
		d.usedUp.add(r.Began, now, &q.look, q.copyDenial)
	}
	if q.look.Step == owner.TallyTake && (q.inTallies || q.tallyDenies) {
		d.shares.lowerTo(now, &q.look, q.opinion.Verdict.Remaining)
	}
}
