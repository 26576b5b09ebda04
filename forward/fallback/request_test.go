package fallback

import (
	"context"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Whatever on_failure says, and whenever the owner's answer comes, a call ends up counted if and only if its request
// was allowed.
func TestLawUsageEqualsTheAllowedCost(t *testing.T) {
	const cost = 2
	for _, policy := range []limit.OnFailure{limit.FailLocal, limit.FailAllow, limit.FailDeny} {
		for _, fate := range []batch.Fate{batch.Counted, batch.Denied, batch.Failed} {
			for flags := range 8 {
				knownInTime, deniedByOther, reachesCopy := flags&1 != 0, flags&2 != 0, flags&4 != 0
				r := newRig(t, asGateway)
				late, answering := &lateError{}, r.self
				if knownInTime {
					late.fate = fate
				}
				if reachesCopy {
					answering = r.standby
				}
				parts := []part{r.failed(r.take("alice", withFailure(daily(t, 9), policy), cost), late, answering)}
				if deniedByOther {
					parts = append(parts, r.denial())
				}
				results := r.finish(parts...)
				late.fate = fate

				usage := r.reported - r.refunded()
				if fate == batch.Counted {
					usage += cost
				}
				for _, outcome := range r.doubts {
					if counted, known := outcome(); known && !counted {
						usage += cost
					}
				}
				var want int64
				if !deniedByOther && policy != limit.FailDeny {
					want = cost
				}
				if usage != want || results[0].Err != nil || results[0].Verdict.Allowed != (policy != limit.FailDeny) {
					t.Errorf("on_failure %v, fate %d, flags %03b: the usage is %d, want %d: %+v", policy, fate, flags, usage, want, results[0])
				}
			}
		}
	}
}

func TestACallWithAnUnknownFateIsNeverReported(t *testing.T) {
	for _, atDeadline := range []batch.Fate{batch.Pending, batch.Unknown} {
		r := newRig(t, asGateway)
		late := &lateError{fate: atDeadline}
		r.finish(r.failed(r.take("alice", daily(t, 9), 1), late, r.standby))
		late.fate = batch.Unknown
		if counted, known := r.doubts[0](); r.reported != 0 || !counted || !known {
			t.Errorf("fate %d at the deadline: %d reported, counted %v, known %v", atDeadline, r.reported, counted, known)
		}
	}
}

func TestADenialGivesBackWhatOtherLimitsHaveTaken(t *testing.T) {
	r := newRig(t, asGateway)
	rule := daily(t, 9)
	answered := func(name string, remaining int64) part {
		v := limit.Verdict{Allowed: true, Limit: 9, Remaining: remaining, ResetAfter: time.Hour}
		return part{call: r.take(name, rule, 2), result: owner.Result{Verdict: v, Taken: true}}
	}
	held, untaken := answered("held", 7), answered("untaken", 7)
	held.call.Hold.Kind = algorithm.Exact
	untaken.result.Taken = false
	results := r.finish(
		answered("first", 7), answered("later", 3), held, untaken,
		r.failed(r.take("by share", rule, 2), errDown),
		r.failed(r.take("by copy", rule, 2), errDown, r.standby),
		r.failed(r.take("closed", withFailure(daily(t, 9), limit.FailDeny), 2), errDown),
		r.failed(r.take("after the denial", rule, 2), errDown, r.standby),
	)
	for i, want := range []owner.Result{
		{Verdict: limit.Verdict{Allowed: true, Limit: 9, Remaining: 9}},
		{Verdict: limit.Verdict{Allowed: true, Limit: 9, Remaining: 5, ResetAfter: time.Hour}},
		held.result,
		untaken.result,
		{Verdict: limit.Verdict{Allowed: true, Source: limit.SourceFallback, Limit: 3, Remaining: 3}},
		{Verdict: limit.Verdict{Allowed: true, Source: limit.SourceFallback, Limit: 9, Remaining: 9}},
		{Verdict: limit.Verdict{Reason: limit.Unavailable, Source: limit.SourceFallback, Limit: 9}},
		{Verdict: limit.Verdict{Allowed: true, Source: limit.SourceFallback, Limit: 9, Remaining: 9, ResetAfter: 24 * time.Hour}},
	} {
		expect(t, "the result", results[i], want)
	}
	expect(t, "refunded", r.refunded(), 4)
	expect(t, "reported", r.reported, 0)
	r.pass(time.Second)
	expect(t, "the share", r.allowed("by share", rule), 3)
	expect(t, "the tally", r.allowed("by copy", rule, r.standby), 9)
	expect(t, "the other tally", r.allowed("after the denial", rule, r.standby), 9)
}

func TestAShadowDeniesOnlyItself(t *testing.T) {
	r := newRig(t, asGateway)
	shadow := r.failed(r.take("shadow", withFailure(daily(t, 9), limit.FailDeny), 2), &lateError{fate: batch.Counted})
	shadow.call.Shadow = true
	results := r.finish(shadow, r.failed(r.take("alice", daily(t, 9), 1), errDown))
	expect(t, "taken", results[1].Taken, true)
	expect(t, "reported", r.reported, 1)
	expect(t, "refunded", r.refunded(), 2)
}

func TestWhatIsNotReported(t *testing.T) {
	for name, change := range map[string]func(*part){
		"a peek":                 func(p *part) { p.call.Mode = algorithm.Peek },
		"a hold":                 func(p *part) { p.call.Hold.Kind = algorithm.Exact },
		"a concurrency limit":    func(p *part) { p.call.Rule = ruleOf(t, limit.Spec{Algorithm: limit.Concurrency, Limit: 9}) },
		"the start of a block":   func(p *part) { p.call.Rule = blockOf(t, withFailure(p.call.Rule, limit.FailAllow)) },
		"the owner has no room":  func(p *part) { p.result.Err = owner.ErrFull },
		"the caller is not told": func(p *part) { p.Unreported = true },
	} {
		r := newRig(t, asGateway)
		p := part{call: r.take("alice", daily(t, 9), 1), result: owner.Result{Err: errDown}}
		change(&p)
		expect(t, name+": allowed", r.finish(p)[0].Verdict.Allowed, true)
		expect(t, name+": reported", r.reported, 0)
	}
}

// An owner counts all calls of a group or none, although each answer says what the call would get by itself.
func TestTheOutcomeOfAGroup(t *testing.T) {
	late := func(fate batch.Fate) owner.Result { return owner.Result{Err: &lateError{fate: fate}} }
	allowed := owner.Result{Verdict: limit.Verdict{Allowed: true}}
	for name, c := range map[string]struct {
		own, other     owner.Result
		shadow, parted bool
		ownShadow      bool
		counted        hold.RefundKind
		known          bool
	}{
		"both are counted":       {own: late(batch.Counted), other: late(batch.Counted), counted: hold.Unconfirmed, known: true},
		"the verdict has come":   {own: owner.Result{Err: &lateError{batch.Counted, true}}, other: late(batch.Counted), counted: hold.Confirmed, known: true},
		"the other is pending":   {own: late(batch.Counted), other: late(batch.Pending)},
		"the other is denied":    {own: late(batch.Counted), other: late(batch.Denied), known: true},
		"it was denied in time":  {own: late(batch.Counted), known: true},
		"it was allowed in time": {own: late(batch.Counted), other: allowed, counted: hold.Unconfirmed, known: true},
		"the other is a shadow":  {own: late(batch.Counted), other: late(batch.Denied), shadow: true, counted: hold.Unconfirmed, known: true},
		"another owner has it":   {own: late(batch.Counted), other: late(batch.Denied), parted: true, counted: hold.Unconfirmed, known: true},
		"only the other is late": {own: allowed, other: late(batch.Counted), counted: hold.Confirmed, known: true},
		"only a shadow is late":  {own: allowed, other: late(batch.Counted), shadow: true, counted: hold.Confirmed, known: true},
		"a shadow has denied":    {own: late(batch.Counted), shadow: true, counted: hold.Unconfirmed, known: true},
		"the other has failed":   {own: late(batch.Counted), other: owner.Result{Err: errDown}, counted: hold.Unconfirmed, known: true},
		"this shadow is denied":  {own: late(batch.Denied), other: late(batch.Counted), ownShadow: true, known: true},
		"it is counted here":     {own: owner.Result{Err: errDown, Taken: true}, counted: hold.Unconfirmed, known: true},
		"both have answers":      {own: allowed, other: allowed, known: true},
		"this call is pending":   {own: late(batch.Pending), other: late(batch.Counted)},
		"this call was not sent": {own: owner.Result{Err: errDown}, other: late(batch.Counted), known: true},
	} {
		for own := range 2 {
			r := Request{Calls: make([]owner.Call, 2), Results: make([]owner.Result, 2)}
			r.Results[own], r.Results[1-own] = c.own, c.other
			r.Calls[1].Joined = !c.parted
			r.Calls[own].Shadow, r.Calls[1-own].Shadow = c.ownShadow, c.shadow
			if counted, known := r.outcomeOf(own)(); counted != c.counted || known != c.known {
				t.Errorf("%s, call %d: counted %d, known %v", name, own, counted, known)
			}
		}
	}
}

// The refund need not wait for the late answer, which may never come.
func TestACopyShowsThatADeniedCallWasCounted(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", daily(t, 9), 2)
	r.count(c)
	r.replicate()
	r.finish(r.failed(c, &lateError{}, r.standby), r.denial())
	expect(t, "refunded", r.refunded(), 2)
}

func TestAnAbandonedRequestIsRefunded(t *testing.T) {
	r := newRig(t, asGateway)
	rule := daily(t, 9)
	request := r.request([]part{
		{call: r.take("answered", rule, 1), result: owner.Result{Verdict: limit.Verdict{Allowed: true}, Taken: true}},
		{call: r.take("counted here", rule, 2), result: owner.Result{Verdict: limit.Verdict{Allowed: true}, Err: context.Canceled, Taken: true}},
		{call: r.take("unknown", rule, 4), result: owner.Result{Err: context.Canceled}},
	})
	r.pass(time.Millisecond)
	r.Abandon(r.now, request)
	expect(t, "refunded", r.refunded(), 3)
	expect(t, "refunds", len(r.refunds), 2)
	expect(t, "the age", time.Duration(r.now-r.refunds[0].chargedAt), 2*time.Millisecond)
	expect(t, "the age after a second", time.Duration(r.now-chargedAt(r.now, r.now-int64(time.Second))), time.Second+mostAgePadding)
}

// The owner stalls, and then counts the first request and denies the retry.
func TestADenialBecauseOfAPendingRefundAsksForAnEarlyRetry(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", withFailure(daily(t, 1), limit.FailDeny), 1)
	wait := func() time.Duration {
		v := limit.Verdict{Limit: 1, RetryAfter: time.Hour}
		r.NoteDenied(r.now, r.now, &c, &v)
		return v.RetryAfter
	}
	late := &lateError{}
	r.finish(r.failed(c, late))
	r.pass(time.Second)
	for fate, want := range map[batch.Fate]time.Duration{batch.Pending: time.Second, batch.Counted: time.Second, batch.Denied: time.Hour} {
		late.fate = fate
		expect(t, "the wait", wait(), want)
	}
	late.fate = batch.Counted
	r.NoteRefunded(r.now, c.ID)
	expect(t, "the wait after the refund", wait(), time.Hour)
}

// on_failure: allow sends no looks, but this node's replica may contain the call.
func TestTheOwnReplicaShowsThatACallWasCounted(t *testing.T) {
	for denied, refunded := range map[bool]int64{false: 0, true: 2} {
		r := newRig(t, asStandby)
		c := r.take("alice", withFailure(daily(t, 9), limit.FailAllow), 2)
		r.count(c)
		r.replicate()
		parts := []part{r.failed(c, &lateError{})}
		if denied {
			parts = append(parts, r.denial())
		}
		r.finish(parts...)
		expect(t, "refunded", r.refunded(), refunded)
		expect(t, "reports", len(r.doubts)+int(r.reported), 0)
	}
}

func TestADenialGivesBackNothingThatWasNotCharged(t *testing.T) {
	r := newRig(t, asGateway)
	rule := daily(t, 9)
	r.fail(r.take("alice", rule, 1))
	r.finish(r.failed(r.take("alice", rule, 1), errDown), r.denial())
	expect(t, "the rest of the share", r.allowed("alice", rule), 2)

	peek := r.take("bob", rule, 1)
	peek.Mode = algorithm.Peek
	r.finish(r.failed(peek, &lateError{fate: batch.Counted}), r.denial())
	expect(t, "refunded for a peek", r.refunded(), 0)
}

// The replica has the call's charge without its id. Its denial must not outlast the refund of that charge.
func TestADenialBecauseOfTheCallItselfIsNotRemembered(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", daily(t, 1), 1)
	c.Check = 0
	r.count(c)
	r.replicate()
	r.finish(r.failed(c, &lateError{fate: batch.Counted}, r.standby), r.denial())
	expect(t, "refunded", r.refunded(), 1)
	expect(t, "remembered", r.RemembersDenial(r.now, &c, new(limit.Verdict)), false)
}

func TestARefundHasTheAgeOfItsRequest(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", daily(t, 9), 2)
	r.Refund(r.now, r.now-int64(time.Second), &c)
	expect(t, "refunded", r.refunded(), 2)
	expect(t, "the age", time.Duration(r.now-r.refunds[0].chargedAt), time.Second+mostAgePadding)
}

// Another request may have opened the next window while this request waited for its other limits.
func TestARefundDoesNotReachTheNextWindow(t *testing.T) {
	const waited = 50 * time.Millisecond
	for _, c := range []struct {
		starts   limit.Starts
		left     time.Duration
		refunded int64
	}{
		{starts: limit.StartsFirstRequest, left: waited + 1, refunded: 1},
		{starts: limit.StartsFirstRequest, left: waited},
		{left: waited, refunded: 1}, // the owner can tell the window from the refund's age
	} {
		r := newRig(t, asGateway)
		rule := ruleOf(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 9, Window: time.Second, Starts: c.starts})
		v := limit.Verdict{Allowed: true, Limit: 9, Remaining: 8, ResetAfter: c.left}
		request := r.request([]part{{call: r.take("alice", rule, 1), result: owner.Result{Verdict: v, Taken: true}}, r.denial()})
		r.pass(waited)
		r.Finish(r.now, request)
		expect(t, "refunded", r.refunded(), c.refunded)
	}
}
