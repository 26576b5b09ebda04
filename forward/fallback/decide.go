package fallback

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A failure is a call that has no owner's verdict.
type failure struct {
	Failure
	index   int // in its request
	call    *owner.Call
	outcome outcome

	verdict limit.Verdict
	counted bool // an owner is known to have counted the call

	// These say what has allowed the call, and has been charged for it.
	inShare, inCapacity bool
}

// decide sets the verdict of on_failure. If the request is denied already, it charges nothing.
func (d *Decider) decide(now int64, f *failure, denied bool) {
	c := *f.call
	if denied {
		c.Mode = algorithm.Peek
	}
	switch c.Rule.OnFailure {
	case limit.FailDeny:
		f.verdict = limit.Verdict{Reason: limit.Unavailable, Limit: c.Rule.Capacity()}
	case limit.FailAllow:
		f.verdict = d.allow(now, f, &c)
	default:
		f.verdict = d.local(now, f, &c)
	}
	if c.Kind() == owner.KindResume { // it runs in any case, and its requester has to know
		f.verdict.Allowed = true
		f.verdict.Reason = limit.NoReason
		f.verdict.RetryAfter = 0
	}
	f.verdict.Source = limit.SourceFallback
}

// allow answers for on_failure: allow. It denies a call only if the owner is merely busy, the counter has recently
// denied a check, and on_failure: local would deny the call too.
func (d *Decider) allow(now int64, f *failure, c *owner.Call) limit.Verdict {
	if !f.OwnerIsBusy || c.Hold.Kind == algorithm.Resumed || !d.overLimit.has(now, c) {
		return unlimited(c.Rule)
	}
	var v limit.Verdict
	var denied bool
	if c.Hold.Kind == algorithm.NoHold {
		v = d.local(now, f, c)
		denied = !v.Allowed && v.Reason != limit.Unavailable
	} else { // a share cannot count this hold, because it would never be settled there
		denied = d.knownToDeny(now, c, &v)
	}
	if !denied {
		return unlimited(c.Rule)
	}
	d.overLimit.add(now, c)
	return v
}

// local answers for on_failure: local. The node's share decides only if no copy does.
func (d *Decider) local(now int64, f *failure, c *owner.Call) (v limit.Verdict) {
	// This comes first, because a replica learns that a check is counted before it gets the check's charge.
	deniedHere := d.knownToDeny(now, c, &v)
	d.learnIfCounted(f)
	switch {
	case f.counted:
		v = f.verdictOfCounted()
	case f.Inquiry.Decides():
		v = f.Inquiry.verdictFor(c)
	case deniedHere:
	default:
		v = d.shares.decide(now, c)
		f.inShare = v.Allowed && c.Mode == algorithm.Take
	}
	if !v.Allowed || c.Mode != algorithm.Take {
		return v
	}
	wait := d.capacity.take(now)
	if wait == 0 {
		f.inCapacity = true
		return v
	}
	if f.inShare {
		d.shares.undo(now, now, c)
		f.inShare = false
	}
	return limit.Verdict{Limit: v.Limit, Remaining: min(v.Limit, v.Remaining+c.Cost), RetryAfter: wait, ResetAfter: min(v.ResetAfter, retrySoon)}
}

// learnIfCounted asks everything that may know whether an owner has counted the call.
func (d *Decider) learnIfCounted(f *failure) {
	if !followsRequest(f.call) {
		return
	}
	counted, _ := f.outcome()
	if counted != hold.NoRefund {
		f.counted = true
		return
	}
	inOwnCopy := d.cfg.Copies != nil && d.cfg.Copies.HasCounted(f.call.Partition, f.call.Check)
	if inOwnCopy || f.Inquiry != nil && f.Inquiry.counted {
		f.counted = true
		f.outcome = unconfirmed
	}
}

// verdictOfCounted allows a call that its owner has counted. The copies may contain the call already, so their denial
// means only that nothing is left.
func (f *failure) verdictOfCounted() limit.Verdict {
	v := limit.Verdict{Allowed: true, Limit: f.call.Rule.Capacity()}
	if f.Inquiry != nil {
		seen := &f.Inquiry.opinion.Verdict
		v.Remaining = seen.Remaining
		v.Delay = seen.Delay
		v.ResetAfter = seen.ResetAfter
	}
	return v
}

// charges reports whether an owner that allows the call adds its cost to the counter. A hold's cost comes with its Settle.
func charges(c *owner.Call) bool {
	return c.Kind() == owner.KindCheck && c.Rule.Algorithm != limit.Concurrency
}

// followsRequest reports whether a late call must end up counted if and only if its request is allowed. That does not
// apply to the start of a block, which only its owner decides.
func followsRequest(c *owner.Call) bool { return charges(c) && !c.Rule.IsBlock() }
