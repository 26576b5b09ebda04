package fallback

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// An admission waits for the standby and a denial does not, so the denial of a burst may arrive first.
func TestOvertakenAdmissionKeepsTheDenial(t *testing.T) {
	remembered := newUsedUp(1)
	c := &owner.Call{Charge: algorithm.Charge{Rule: daily(t, 5), Cost: 1}}
	remembered.add(10, 20, c, &limit.Verdict{Limit: 5, RetryAfter: time.Hour})
	remembered.allowed(10, c, &limit.Verdict{Allowed: true, Limit: 5, Remaining: 4})
	if !remembered.denies(30, c, new(limit.Verdict)) {
		t.Error("an admission from before the denial has erased it")
	}
}

// Without refunds, whatever usedUp denies the owner denies too, for at least as long.
func TestLawUsedUpDeniesOnlyWhatTheOwnerWould(t *testing.T) {
	algorithms := []limit.Algorithm{limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter}
	rapid.Check(t, func(rt *rapid.T) {
		rule := ruleOf(t, limit.Spec{Algorithm: rapid.SampledFrom(algorithms).Draw(rt, "algorithm"), Limit: 10, Window: time.Minute})
		spec := rule.Spec
		spec.Limit = rapid.Int64Range(1, 10).Draw(rt, "lowered limit")
		spec.Burst = 0
		lowered := ruleOf(t, spec)
		remembered := newUsedUp(1)
		var state algorithm.State
		now := int64(1_700_000_000 * time.Second)
		for range 100 {
			now += rapid.Int64Range(0, int64(10*time.Second)).Draw(rt, "pause")
			c := owner.Call{Charge: algorithm.Charge{Rule: rule, Cost: rapid.Int64Range(1, 12).Draw(rt, "cost")}}
			var known, truth limit.Verdict
			peek := owner.Call{Charge: algorithm.Charge{Rule: lowered, Cost: c.Cost, Mode: algorithm.Peek}}
			if remembered.denies(now, &peek, &known) {
				carried := state
				carried.Log = slices.Clone(state.Log)
				lowered.ApplyCarried(rule, &peek.Charge, &carried, &truth, now)
				if truth.Allowed {
					rt.Fatalf("remembered %+v, but under the lowered limit the owner says %+v", known, truth)
				}
			}
			denied := remembered.denies(now, &c, &known)
			rule.Apply(&c.Charge, &state, &truth, now)
			if denied && (truth.Allowed || truth.Reason != known.Reason || truth.RetryAfter < known.RetryAfter) {
				rt.Fatalf("remembered %+v, but the owner says %+v", known, truth)
			}
			if rapid.Bool().Draw(rt, "asked here") {
				remembered.add(now, now, &c, &truth)
			}
		}
	})
}

func TestUsedUpIsBoundedAndKeepsTheLongestDenials(t *testing.T) {
	remembered := newUsedUp(256)
	call := func(key string) *owner.Call {
		return &owner.Call{ID: owner.Seed(1).ID([]byte(key)), Charge: algorithm.Charge{Rule: daily(t, 1), Cost: 1}}
	}
	remembered.add(1, 1, call("quota"), &limit.Verdict{Limit: 1, RetryAfter: time.Hour})
	for i := range 5000 {
		remembered.add(1, 1, call(fmt.Sprint(i)), &limit.Verdict{Limit: 1, RetryAfter: time.Second})
	}
	kept := 0
	for i := range 5000 {
		if remembered.denies(2, call(fmt.Sprint(i)), new(limit.Verdict)) {
			kept++
		}
	}
	if kept == 0 || kept >= 256 || !remembered.denies(2, call("quota"), new(limit.Verdict)) {
		t.Errorf("%d short denials were kept, or the long one was dropped", kept)
	}
}

func TestADenialOutlastsOnlyALoweredLimit(t *testing.T) {
	hourly := limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Window: time.Hour}
	monthly := limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Calendar: limit.CalendarMonth}
	bucket := limit.Spec{Algorithm: limit.TokenBucket, Limit: 10, Window: time.Hour, Burst: 20}
	for name, c := range map[string]struct {
		spec   limit.Spec
		change func(*limit.Spec)
		denies bool
	}{
		"no change":           {hourly, func(*limit.Spec) {}, true},
		"a lower limit":       {hourly, func(s *limit.Spec) { s.Limit = 9 }, true},
		"a higher rate":       {bucket, func(s *limit.Spec) { s.Limit = 11 }, false},
		"a larger burst":      {bucket, func(s *limit.Spec) { s.Burst = 21 }, false},
		"another algorithm":   {hourly, func(s *limit.Spec) { s.Algorithm = limit.SlidingWindowLog }, false},
		"another window":      {hourly, func(s *limit.Spec) { s.Window = time.Minute }, false},
		"another start":       {hourly, func(s *limit.Spec) { s.Starts = limit.StartsFirstRequest }, false},
		"another calendar":    {monthly, func(s *limit.Spec) { s.Calendar = limit.CalendarDay }, false},
		"another time zone":   {monthly, func(s *limit.Spec) { s.Timezone = "Asia/Tokyo" }, false},
		"another billing day": {monthly, func(s *limit.Spec) { s.BillingDay = 15 }, false},
	} {
		remembered := newUsedUp(1)
		call := &owner.Call{Charge: algorithm.Charge{Rule: ruleOf(t, c.spec), Cost: 1}}
		remembered.add(1, 1, call, &limit.Verdict{RetryAfter: time.Minute})
		c.change(&c.spec)
		call.Rule = ruleOf(t, c.spec)
		expect(t, name, remembered.denies(2, call, new(limit.Verdict)), c.denies)
	}
}

func costing(rule *algorithm.Rule, cost int64) *owner.Call {
	return &owner.Call{Charge: algorithm.Charge{Rule: rule, Cost: cost}}
}

func TestTheFiguresOfARememberedDenial(t *testing.T) {
	remembered := newUsedUp(1)
	remembered.add(1, 10, costing(daily(t, 10), 5), &limit.Verdict{Limit: 10, Remaining: 4, RetryAfter: 100, ResetAfter: 200})
	for lowered, remaining := range map[int64]int64{10: 4, 7: 1, 5: 0} {
		var v limit.Verdict
		remembered.denies(30, costing(daily(t, lowered), 5), &v)
		expect(t, "the verdict", v, limit.Verdict{Limit: lowered, Remaining: remaining, RetryAfter: 80, ResetAfter: 180})
	}
}

// A cost of 3 was denied with a wait of an hour, and then another denial arrives.
func TestWhichDenialIsKept(t *testing.T) {
	rule := daily(t, 10)
	for name, c := range map[string]struct {
		cost   int64
		denial limit.Verdict
		want   time.Duration
	}{
		"the same cost":                 {3, limit.Verdict{RetryAfter: time.Minute}, time.Minute},
		"a smaller cost":                {2, limit.Verdict{RetryAfter: time.Minute}, time.Minute},
		"a larger cost":                 {5, limit.Verdict{Remaining: 2, RetryAfter: time.Minute}, time.Hour},
		"a larger cost, and 3 fits now": {5, limit.Verdict{Remaining: 3, RetryAfter: time.Minute}, 0},
		"running requests may end":      {3, limit.Verdict{Reason: limit.InUse, RetryAfter: time.Minute}, time.Hour},
		"the wait was over on arrival":  {3, limit.Verdict{RetryAfter: 9}, time.Hour},
	} {
		remembered := newUsedUp(1)
		remembered.add(1, 10, costing(rule, 3), &limit.Verdict{RetryAfter: time.Hour})
		remembered.add(1, 10, costing(rule, c.cost), &c.denial)
		var v limit.Verdict
		remembered.denies(10, costing(rule, 3), &v)
		expect(t, name, v.RetryAfter, c.want)
	}

	remembered, closed := newUsedUp(1), costing(withFailure(daily(t, 10), limit.FailDeny), 1)
	remembered.add(1, 1, closed, &limit.Verdict{RetryAfter: time.Hour})
	expect(t, "remembered for on_failure: deny", remembered.denies(2, closed, new(limit.Verdict)), false)
}

// The denial of a cost of 3 has arrived at time 10.
func TestWhichAllowedCallEndsADenial(t *testing.T) {
	rule := daily(t, 10)
	for name, c := range map[string]struct {
		sent, remaining int64
		charge          algorithm.Charge
		ends            bool
	}{
		"it leaves room for the cost":   {11, 3, algorithm.Charge{Rule: rule}, true},
		"it leaves too little":          {11, 2, algorithm.Charge{Rule: rule}, false},
		"it was sent before the denial": {10, 3, algorithm.Charge{Rule: rule}, false},
		"it has a higher limit":         {11, 3, algorithm.Charge{Rule: daily(t, 20)}, false},
		"it settles a hold":             {11, 3, algorithm.Charge{Rule: rule, Mode: algorithm.Settle}, false},
		"it resumes a hold":             {11, 3, algorithm.Charge{Rule: rule, Hold: algorithm.HoldRef{Kind: algorithm.Resumed}}, false},
	} {
		remembered := newUsedUp(1)
		remembered.add(1, 10, costing(rule, 3), &limit.Verdict{RetryAfter: time.Hour})
		remembered.allowed(c.sent, &owner.Call{Charge: c.charge}, &limit.Verdict{Allowed: true, Remaining: c.remaining})
		expect(t, name, !remembered.denies(20, costing(rule, 3), new(limit.Verdict)), c.ends)
	}
}

func TestANodeRemembersItsOwnLongDenialsOnce(t *testing.T) {
	r := newRig(t, asOwner)
	rule := daily(t, 10)
	for i, c := range []struct {
		cost   int64
		wait   time.Duration
		stored bool
	}{{3, minOwnWait - 1, false}, {3, minOwnWait, true}, {3, time.Hour, false}, {4, time.Hour, false}, {2, time.Hour, true}} {
		call := r.take("alice", rule, c.cost)
		r.NoteOwnDenial(r.now, func() int64 { return r.now }, &call, &limit.Verdict{RetryAfter: c.wait})
		var v limit.Verdict
		r.RemembersDenial(r.now, &call, &v)
		expect(t, fmt.Sprint("denial ", i), v.RetryAfter == c.wait, c.stored)
	}
}
