package fallback

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

func (r *rig) looks(c owner.Call, delay Delay) string {
	if delay.FromOverload == nil {
		delay.FromOverload = noOverload
	}
	_, probes := r.Inquire(r.now, &c, delay)
	var looks []string
	for _, p := range probes {
		looks = append(looks, r.nameOf(p.Node)+map[owner.TallyStep]string{owner.TallyPeek: " peek", owner.TallyTake: " take"}[p.Look().Step])
	}
	return fmt.Sprint(looks)
}

func TestWhoIsAsked(t *testing.T) {
	overload := func() bool { return true }
	for _, c := range []struct {
		as    role
		delay Delay
		want  string
	}{
		{asGateway, Delay{Owner: Awaited, MayAsk: true}, "[standby take owner peek]"},
		{asGateway, Delay{Owner: Uncounted, MayAsk: true}, "[standby take owner take]"},
		{asGateway, Delay{Owner: Unreachable, MayAsk: true}, "[standby take]"},
		{asGateway, Delay{Owner: Awaited}, "[]"},
		{asStandby, Delay{Owner: Awaited, MayAsk: true}, "[owner peek]"},
		{asOwner, Delay{Owner: CountedHere, MayAsk: true}, "[]"},
		{asGateway, Delay{Owner: Awaited, MayAsk: true, FromOverload: overload}, "[standby peek]"},
		{asGateway, Delay{Owner: Awaited, FromOverload: overload}, "[]"},
	} {
		r := newRig(t, c.as)
		expect(t, fmt.Sprint("role ", c.as, ", state ", c.delay.Owner), r.looks(r.take("alice", daily(t, 9), 1), c.delay), c.want)
	}

	r := newRig(t, asGateway)
	expect(t, "in an overload, beyond the share", r.looks(r.take("alice", daily(t, 9), 4), Delay{Owner: Unreachable, MayAsk: true, FromOverload: overload}), "[standby take]")
	r.rings = History{}
	expect(t, "without a ring", r.looks(r.take("alice", daily(t, 9), 1), Delay{Owner: Uncounted, MayAsk: true}), "[]")
}

func TestNobodyIsAskedOnceThisNodeKnowsTheAnswer(t *testing.T) {
	rule := daily(t, 2)
	for name, prepare := range map[string]func(*rig, owner.Call){
		"its replica contains the call": func(r *rig, c owner.Call) { r.count(c) },
		"its replica is used up":        func(r *rig, _ owner.Call) { r.count(r.take("alice", rule, 2)) },
		"its tally is used up":          func(r *rig, _ owner.Call) { r.looks(r.take("alice", rule, 2), Delay{}) },
		"it remembers a denial":         func(r *rig, c owner.Call) { r.NoteDenied(r.now, r.now, &c, &limit.Verdict{RetryAfter: time.Hour}) },
	} {
		for _, overloaded := range []bool{false, true} {
			r := newRig(t, asStandby)
			c := r.take("alice", rule, 1)
			prepare(r, c)
			r.replicate()
			r.rings = r.rings.With(ringOf(t, r.standby, "d", "e"), r.now)
			expect(t, name, r.looks(c, Delay{Owner: Uncounted, MayAsk: true, FromOverload: func() bool { return overloaded }}), "[]")
		}
	}
}

func TestFormerCopiesAreAskedWhileATakeoverIsDelayed(t *testing.T) {
	r := newRig(t, asGateway)
	r.replaceOwner()
	c := r.take("alice", daily(t, 9), 1)
	during := r.looks(c, Delay{Owner: Awaited, MayAsk: true})
	r.pass(TakeoverTime)
	if after := r.looks(c, Delay{Owner: Awaited, MayAsk: true}); after == during {
		t.Errorf("the looks are still %s", after)
	}
	expect(t, "during a split", r.looks(c, Delay{Owner: Unowned, MayAsk: true}), during)
	r.redirected = true
	expect(t, "during a paced handoff", r.looks(c, Delay{Owner: Awaited, MayAsk: true}), during)
}

// replaceOwner makes a ring in which a new node owns the partition.
func (r *rig) replaceOwner() (heir membership.NodeID) {
	for i := 0; ; i++ {
		heir = membership.NodeID(fmt.Sprint("heir-", i))
		if rings := r.rings.With(ringOf(r.t, "a", "b", "c", heir), r.now); rings.Owner(0) == heir {
			r.rings = rings
			return heir
		}
	}
}

func TestWhichCallsHaveNoInquiry(t *testing.T) {
	r := newRig(t, asGateway)
	for name, change := range map[string]func(*owner.Call){
		"a refund":          func(c *owner.Call) { c.Mode = algorithm.Refund },
		"a running request": func(c *owner.Call) { c.Hold.Kind = algorithm.Resumed },
		"on_failure: deny":  func(c *owner.Call) { c.Rule.OnFailure = limit.FailDeny },
		"no replica": func(c *owner.Call) {
			c.Rule = ruleOf(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 9, Window: time.Hour, Durability: limit.DurabilityNone})
		},
	} {
		c := r.take("alice", daily(t, 9), 1)
		change(&c)
		expect(t, name+": the inquiry", r.inquire(&c, Awaited), nil)
		expect(t, name+": needs an id", NeedsCheckID(&c), false)
	}
}

func TestAPeekTakesNothing(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", daily(t, 9), 7)
	r.count(c)
	r.replicate()
	peek := r.take("alice", c.Rule, 1)
	peek.Mode = algorithm.Peek
	for range 2 {
		expect(t, "remaining by the copy", r.fail(peek, r.standby).Remaining, 2)
		expect(t, "remaining by the share", r.fail(peek).Remaining, 3)
	}
	peek.Cost = 10
	expect(t, "more than the limit", r.fail(peek, r.standby).Reason, limit.CostExceedsLimit)
}

func TestCorrections(t *testing.T) {
	rule := daily(t, 9)
	for name, c := range map[string]struct {
		fate batch.Fate
		want string
	}{
		"the owner counts the request": {batch.Counted, "[standby confirm 2]"},
		"nobody can tell":              {batch.Unknown, "[standby confirm 2]"},
		"the request is reported":      {batch.Failed, "[]"},
	} {
		r := newRig(t, asGateway)
		late := &lateError{}
		p := r.failed(r.take("alice", rule, 2), late, r.standby)
		r.finish(p)
		expect(t, name+": done before the answer", p.Inquiry.Correct(r.now), false)
		expect(t, name+": done without any answer", p.Inquiry.Correct(r.now+int64(correctFor)+1), true)
		late.fate = c.fate
		expect(t, name+": done after the answer", p.Inquiry.Correct(r.now), true)
		expect(t, name, fmt.Sprint(r.told), c.want)
	}

	r := newRig(t, asGateway)
	untallied := r.failed(r.take("alice", rule, 2), &lateError{})
	r.finish(untallied)
	expect(t, "done if no tally has the request", untallied.Inquiry.Correct(r.now), true)

	r = newRig(t, asStandby)
	answeredInTime := r.take("alice", rule, 9)
	r.inquire(&answeredInTime, Awaited).Correct(r.now)
	expect(t, "this node's own tally", r.allowed("alice", rule), 9)
}

func TestALateLookIsCorrectedOnlyIfItWasTallied(t *testing.T) {
	for fate, want := range map[batch.Fate]string{batch.Counted: "[standby refund 1 owner refund 1]", batch.Denied: "[standby refund 1]"} {
		r := newRig(t, asGateway)
		c := r.take("alice", daily(t, 9), 1)
		q, probes := r.Inquire(r.now, &c, Delay{Owner: Uncounted, MayAsk: true, FromOverload: noOverload})
		expect(t, "done before any answer", q.Correct(r.now), false)
		late := &lateError{}
		probes[0].Answer(&limit.Verdict{Allowed: true}, nil)
		probes[1].Answer(nil, late)
		expect(t, "done before the late answer", q.Correct(r.now), false)
		late.fate = fate
		expect(t, "done", q.Correct(r.now), true)
		expect(t, "the corrections", fmt.Sprint(r.told), want)
	}
}

func TestAnHeirOfTheTalliesIsCorrectedToo(t *testing.T) {
	for name, c := range map[string]struct {
		wait                    time.Duration
		redirected, heirAnswers bool
		told                    int
	}{
		"during the takeover":          {told: 2},
		"after the takeover":           {wait: TakeoverTime, told: 1},
		"during a paced handoff":       {wait: TakeoverTime, redirected: true, told: 2},
		"the heir had pulled the copy": {heirAnswers: true, told: 1},
	} {
		r := newRig(t, asGateway)
		heir := r.replaceOwner()
		call := r.take("alice", daily(t, 9), 1)
		q, probes := r.Inquire(r.now, &call, Delay{Owner: Uncounted, MayAsk: true, FromOverload: noOverload})
		for _, p := range probes {
			if p.Node == r.standby || p.Node == heir && c.heirAnswers {
				p.Answer(&limit.Verdict{Allowed: p.Node == r.standby}, nil)
			} else {
				p.Answer(nil, errDown)
			}
		}
		r.pass(c.wait)
		r.redirected = c.redirected
		q.Correct(r.now)
		expect(t, name, len(r.told), c.told)
	}
}

func TestSettlingAHold(t *testing.T) {
	rule := daily(t, 30)
	held := func(r *rig) owner.Call {
		c := r.take("alice", rule, 4)
		c.Hold = algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Exact}
		return c
	}
	settle := func(r *rig, cost int64) {
		c := held(r)
		c.Mode, c.Cost = algorithm.Settle, cost
		r.Settle(r.now, &c, true)
	}
	for cost, want := range map[int64]string{1: "[standby refund 3]", 4: "[standby confirm 4]", 9: "[standby spend 5]"} {
		r := newRig(t, asGateway)
		v := r.fail(held(r), r.standby)
		expect(t, "held and in use", [2]int64{v.Held, v.InUse}, [2]int64{4, 4})
		expect(t, "corrections while it runs", len(r.told), 0)
		r.pass(time.Second)
		settle(r, cost)
		expect(t, "the correction has an age", r.toldAge == time.Second, cost < 4)
		expect(t, "the correction", fmt.Sprint(r.told), want)
		expect(t, "remembered holds", r.holds.count.Load(), 0)
		expect(t, "the share", r.allowed("alice", rule), 10)
	}

	r := newRig(t, asGateway)
	r.finish(r.failed(held(r), errDown, r.standby), r.failed(r.take("bob", withFailure(daily(t, 1), limit.FailDeny), 1), errDown))
	expect(t, "corrections for a denied hold before its Settle", len(r.told), 0)
	settle(r, 0)
	expect(t, "after its Settle", fmt.Sprint(r.told), "[standby refund 4]")

	r = newRig(t, asGateway)
	r.fail(held(r))
	settle(r, 1)
	expect(t, "the share that had the hold", r.allowed("alice", rule), 9)
}

func TestCancelingAnUnreportedCost(t *testing.T) {
	rule := daily(t, 9)
	refundOf := func(r *rig, rule *algorithm.Rule, cost int64) (v limit.Verdict, canceled bool) {
		c := r.take("alice", rule, cost)
		c.Mode, c.Age = algorithm.Refund, time.Millisecond
		canceled = r.CancelUnreported(r.now, &c, &v)
		return v, canceled
	}
	r := newRig(t, asGateway)
	r.fail(r.take("alice", rule, 3))
	_, canceled := refundOf(r, rule, 2)
	expect(t, "canceled without a report", canceled, false)
	r.canceled = true
	_, canceled = refundOf(r, rule, limit.MaxCost)
	expect(t, "a reset is canceled", canceled, false)
	v, _ := refundOf(r, rule, 2)
	expect(t, "the share", v, limit.Verdict{Allowed: true, Source: limit.SourceFallback, Rule: rule.Public(), Limit: 3, Remaining: 2, ResetAfter: 24 * time.Hour})
	allow := withFailure(daily(t, 9), limit.FailAllow)
	v, _ = refundOf(r, allow, 2)
	expect(t, "on_failure: allow", v, limit.Verdict{Allowed: true, Source: limit.SourceFallback, Rule: allow.Public(), Limit: 9, Remaining: 9})
	expect(t, "the corrections", fmt.Sprint(r.told), "[standby refund 2]")
	expect(t, "the age", r.toldAge, time.Millisecond)

	r = newRig(t, asStandby)
	r.canceled = true
	r.fail(r.take("alice", rule, 9))
	refundOf(r, rule, 2)
	expect(t, "this node's own tally", r.allowed("alice", rule), 2)
}

func TestWhichAnswersCannotAllowACall(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", daily(t, 9), 1)
	expect(t, "a peek at the owner, which starts no tally", r.inquire(&c, Awaited, r.owner).Decides(), false)
	c = r.take("alice", blockOf(t, daily(t, 9)), 1)
	expect(t, "a copy without a block", r.inquire(&c, Unreachable, r.standby).Decides(), false)
}

func TestAnOverloadedOwnerThatDeniesAsksNoStandby(t *testing.T) {
	r := newRig(t, asOwner)
	c := r.take("alice", daily(t, 9), 9)
	r.inquire(&c, Uncounted)
	expect(t, "the looks", r.looks(r.take("alice", c.Rule, 1), Delay{Owner: Uncounted, MayAsk: true, FromOverload: func() bool { return true }}), "[]")
}

func TestAnInquiryKeepsItsOwnCopyOfTheName(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", daily(t, 9), 1)
	_, probes := r.Inquire(r.now, &c, Delay{MayAsk: true, FromOverload: noOverload})
	clear(c.Counter)
	expect(t, "the name", string(probes[0].Look().Counter), "alice")
}

func TestAnHeirIsCorrectedAfterTheLastLook(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", daily(t, 9), 1)
	q, probes := r.Inquire(r.now, &c, Delay{Owner: Uncounted, MayAsk: true, FromOverload: noOverload})
	probes[0].Answer(&limit.Verdict{Allowed: true}, nil)
	q.Correct(r.now)
	heir := r.replaceOwner()
	probes[1].Answer(nil, errDown)
	r.pass(time.Second)
	q.Correct(r.now)
	expect(t, "the corrections", fmt.Sprint(r.told), fmt.Sprintf("[standby refund 1 %s refund 1]", heir))
	expect(t, "the age", r.toldAge, time.Second)
}
