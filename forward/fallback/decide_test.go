package fallback

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestACheckIsNotDeniedByItsOwnCharge(t *testing.T) {
	for name, as := range map[string]role{"another node has the replica": asGateway, "this node has the replica": asStandby} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, as)
			rule := daily(t, 1)
			first := r.take("alice", rule, 1)
			r.count(first)
			r.replicate()
			result := r.finish(r.failed(first, &lateError{}, r.standby))[0]
			expect(t, "allowed", result.Verdict.Allowed, true)
			expect(t, "remaining", result.Verdict.Remaining, 0)
			expect(t, "reset", result.Verdict.ResetAfter, 24*time.Hour)
			expect(t, "reports, refunds and corrections", len(r.doubts)+int(r.reported)+len(r.refunds)+len(r.told), 0)

			second := r.finish(r.failed(r.take("alice", rule, 1), &lateError{}, r.standby))[0].Verdict
			expect(t, "the next request", second, limit.Verdict{Source: limit.SourceFallback, Limit: 1, RetryAfter: 24 * time.Hour, ResetAfter: 24 * time.Hour})
		})
	}
}

// The replica gets the charge between the looks and the deadline.
func TestALateReplicaDoesNotDenyTheCheckThatItContains(t *testing.T) {
	r := newRig(t, asStandby)
	c := r.take("alice", daily(t, 1), 1)
	r.count(c)
	r.replicate()
	v := r.finish(part{call: c, result: owner.Result{Err: &lateError{}}})[0].Verdict
	expect(t, "allowed", v.Allowed, true)
}

// A tally that kept such a check would count it twice, and deny the client's last request.
func TestACheckThatTheOwnerCountedLeavesTheTally(t *testing.T) {
	for name, result := range map[string]owner.Result{
		"the answer said so":       {Err: &lateError{fate: batch.Counted}},
		"this node has counted it": {Err: errDown, Taken: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, asGateway)
			rule := daily(t, 3)
			late := r.failed(r.take("alice", rule, 1), nil, r.standby)
			late.result = result
			v := r.finish(late)[0].Verdict
			expect(t, "the verdict", v, limit.Verdict{Allowed: true, Source: limit.SourceFallback, Limit: 3, Remaining: 2, ResetAfter: 24 * time.Hour})
			expect(t, "reports", len(r.doubts)+int(r.reported), 0)
			r.count(late.call)
			r.replicate()
			expect(t, "the rest", r.allowed("alice", rule, r.standby), 2)
			expect(t, "the correction", r.told[0], "standby refund 1")
		})
	}
}

func TestAClientDoesNotGetTheRemainderAndThenAShare(t *testing.T) {
	rule := daily(t, 12)
	for used, want := range map[int]int{1: 4, 8: 4, 10: 2, 12: 0} {
		r := newRig(t, asGateway)
		for range used {
			r.fail(r.take("alice", rule, 1), r.standby)
		}
		expect(t, "the share", r.allowed("alice", rule), want)
	}
}

func TestADenialByACopyOutlastsTheCopy(t *testing.T) {
	rule := daily(t, 12)
	t.Run("other nodes have used up the tally", func(t *testing.T) {
		r := newRig(t, asGateway)
		all := r.take("alice", rule, 12)
		r.inquire(&all, Unreachable, r.standby)
		expect(t, "allowed", r.fail(r.take("alice", rule, 1), r.standby).Allowed, false)
		expect(t, "the share", r.allowed("alice", rule), 0)
		expect(t, "remembered, although a refund may follow", r.RemembersDenial(r.now, &all, new(limit.Verdict)), false)
	})
	t.Run("the replica is used up", func(t *testing.T) {
		r := newRig(t, asGateway)
		r.count(r.take("alice", rule, 12))
		r.replicate()
		r.fail(r.take("alice", rule, 1), r.standby)
		expect(t, "the wait without the replica", r.fail(r.take("alice", rule, 1)).RetryAfter, 24*time.Hour)
		r.pass(time.Second)
		r.Reset(r.now, 0, owner.Seed(1).ID([]byte("alice")))
		expect(t, "the share after a reset", r.allowed("alice", rule), 4)
	})
}

func TestAShareAsksForAnEarlyRetry(t *testing.T) {
	r := newRig(t, asGateway)
	rule := daily(t, 6)
	byShare := limit.Verdict{Allowed: true, Source: limit.SourceFallback, Limit: 2, Remaining: 1, ResetAfter: 24 * time.Hour}
	expect(t, "the first request", r.fail(r.take("alice", rule, 1)), byShare)
	byShare.Remaining, byShare.ResetAfter = 0, time.Second
	expect(t, "the last unit", r.fail(r.take("alice", rule, 1)), byShare)
	byShare.Allowed, byShare.RetryAfter = false, time.Second
	expect(t, "the denial", r.fail(r.take("alice", rule, 1)), byShare)

	r.fail(r.take("bob", rule, 1))
	byShare.Remaining = 1
	expect(t, "a denial of a larger cost", r.fail(r.take("bob", rule, 2)), byShare)
}

func TestCapacity(t *testing.T) {
	for name, byCopies := range map[string]bool{"shares": false, "copies": true} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, asGateway, func(cfg *Config) { cfg.Capacity = 6 })
			rule, answering, limitShown := daily(t, 30), r.self, int64(10)
			if byCopies {
				answering, limitShown = r.standby, 30
			}
			r.finish(r.failed(r.take("alice", rule, 1), errDown, answering), r.failed(r.take("bob", withFailure(daily(t, 1), limit.FailDeny), 1), errDown))
			expect(t, "allowed, after a request that another limit denied", r.allowed("alice", rule, answering), 2)
			want := limit.Verdict{Source: limit.SourceFallback, Limit: limitShown, Remaining: limitShown - 2, RetryAfter: time.Second / 2, ResetAfter: time.Second}
			expect(t, "the denial", r.fail(r.take("alice", rule, 1), answering), want)
			r.pass(time.Second)
			expect(t, "remaining a second later", r.fail(r.take("alice", rule, 1), answering).Remaining, limitShown-3)
		})
	}
}

func TestAllowDoesNotFreeAClientThatIsOverItsLimit(t *testing.T) {
	rule := withFailure(daily(t, 6), limit.FailAllow)
	busy := func(r *rig, c owner.Call) limit.Verdict {
		return r.finish(part{c, owner.Result{Err: errDown}, Failure{OwnerIsBusy: true}})[0].Verdict
	}
	overLimit := func() *rig {
		r := newRig(t, asGateway)
		c := r.take("alice", rule, 1)
		r.NoteDenied(r.now, r.now, &c, &limit.Verdict{Limit: 6, RetryAfter: time.Second})
		return r
	}

	r := overLimit()
	for _, kind := range []algorithm.HoldKind{algorithm.NoHold, algorithm.Exact, algorithm.Resumed} {
		c := r.take("alice", rule, 1)
		c.Hold.Kind = kind
		expect(t, "allowed before the retry time", busy(r, c).Allowed, kind == algorithm.Resumed)
	}
	running := r.take("alice", rule, 1)
	running.Hold.Kind = algorithm.Resumed
	expect(t, "remaining for a running request", busy(r, running).Remaining, 6)
	expect(t, "allowed if the owner is down", r.fail(r.take("alice", rule, 1)).Allowed, true)
	expect(t, "another client", busy(r, r.take("bob", rule, 5)).Allowed, true)

	r.pass(2 * time.Second)
	held := r.take("alice", rule, 2)
	held.Hold.Kind = algorithm.Exact
	expect(t, "a hold after the retry time", busy(r, held).Allowed, true)
	expect(t, "a cost above the share", busy(r, r.take("alice", rule, 3)).Allowed, true)
	expect(t, "the share", busy(r, r.take("alice", rule, 2)), limit.Verdict{Allowed: true, Source: limit.SourceFallback, Limit: 6, Remaining: 6})
	for range 3 { // each denial renews the entry
		r.pass(overLimitFor - 3*time.Second)
		expect(t, "allowed beyond the share", busy(r, r.take("alice", rule, 1)).Allowed, false)
	}
	r.pass(overLimitFor)
	expect(t, "allowed after a quiet time", busy(r, r.take("alice", rule, 1)).Allowed, true)

	r = overLimit()
	r.Reset(r.now, 0, held.ID)
	for range 3 {
		expect(t, "allowed after a reset", busy(r, r.take("alice", rule, 2)).Allowed, true)
	}
}

func TestARunningRequestIsAllowed(t *testing.T) {
	for _, policy := range []limit.OnFailure{limit.FailLocal, limit.FailDeny} {
		r := newRig(t, asGateway)
		c := r.take("alice", withFailure(daily(t, 3), policy), 1)
		r.NoteDenied(r.now, r.now, &c, &limit.Verdict{Limit: 3, RetryAfter: time.Hour})
		c.Hold = algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Resumed}
		v := r.fail(c)
		expect(t, "the verdict", limit.Verdict{Allowed: v.Allowed, Reason: v.Reason, RetryAfter: v.RetryAfter}, limit.Verdict{Allowed: true})
		c.Mode = algorithm.Peek
		expect(t, "a peek", r.fail(c).Allowed, false)
	}
}

func TestACountedCheckStillWaitsForItsTurn(t *testing.T) {
	r := newRig(t, asGateway)
	rule := ruleOf(t, limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: time.Minute, Burst: 5})
	r.count(r.take("alice", rule, 1))
	c := r.take("alice", rule, 1)
	turn := r.count(c).Delay
	r.replicate()
	late := r.failed(c, &lateError{}, r.standby)
	expect(t, "decided by the copy", late.Inquiry.Decides(), true)
	if v := r.finish(late)[0].Verdict; !v.Allowed || v.Delay < turn {
		t.Errorf("got %+v, but its turn is in %v", v, turn)
	}
}

func TestACheckThatThisNodeHasCountedShowsWhatRemains(t *testing.T) {
	r := newRig(t, asOwner)
	c := r.take("alice", daily(t, 9), 2)
	r.count(c)
	v := r.finish(part{c, owner.Result{Err: errDown, Taken: true}, Failure{Inquiry: r.inquire(&c, CountedHere)}})[0].Verdict
	expect(t, "remaining", v.Remaining, 7)
}

func TestAPeekDoesNotLowerTheShare(t *testing.T) {
	r := newRig(t, asGateway)
	all := r.take("alice", daily(t, 9), 9)
	r.inquire(&all, Unreachable, r.standby)
	all.Mode = algorithm.Peek
	expect(t, "allowed by the tally", r.fail(all, r.standby).Allowed, false)
	expect(t, "the share", r.allowed("alice", all.Rule), 3)
}

func TestACostThatOnlyTheOwnerCouldBorrow(t *testing.T) {
	global := ruleOf(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 20, Window: time.Hour, Scope: limit.ScopeGlobal})
	rule := global.WithPart(limit.Part{Limit: 10, Capacity: 10})
	for cost, want := range map[int64]limit.Reason{15: limit.Unavailable, 16: limit.CostExceedsLimit} {
		r := newRig(t, asGateway)
		expect(t, "the reason", r.fail(r.take("alice", rule, cost), r.standby).Reason, want)
	}
}
