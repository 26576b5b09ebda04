package fallback

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// An admission waits for the standby and a denial does not, so the denial of a burst may arrive first.
func TestOvertakenAdmissionKeepsTheDenial(t *testing.T) {
	remembered := newUsedUp(1)
	c := &owner.Call{Charge: limit.Charge{Rule: daily(t, 5), Cost: 1}}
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
		var state limit.State
		now := int64(1_700_000_000 * time.Second)
		for range 100 {
			now += rapid.Int64Range(0, int64(10*time.Second)).Draw(rt, "pause")
			c := owner.Call{Charge: limit.Charge{Rule: rule, Cost: rapid.Int64Range(1, 12).Draw(rt, "cost")}}
			var known, truth limit.Verdict
			peek := owner.Call{Charge: limit.Charge{Rule: lowered, Cost: c.Cost, Mode: limit.Peek}}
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
		return &owner.Call{ID: owner.Seed(1).ID([]byte(key)), Charge: limit.Charge{Rule: daily(t, 1), Cost: 1}}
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
