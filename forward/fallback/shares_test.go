package fallback

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestAShareThatCannotCountACall(t *testing.T) {
	r := newRig(t, asGateway)
	rule := daily(t, 9)
	expect(t, "more than the share", r.fail(r.take("alice", rule, 9)).Reason, limit.Unavailable)
	expect(t, "more than the limit", r.fail(r.take("alice", rule, 10)).Reason, limit.CostExceedsLimit)
	r.shareTable.full = true
	expect(t, "without room", r.fail(r.take("alice", rule, 1)), limit.Verdict{Reason: limit.Unavailable, Source: limit.SourceFallback, Limit: 9})
}

// useUpAndForget has a client use up its share, which the table then drops.
func useUpAndForget(t *testing.T, rule *algorithm.Rule, leaks bool) *rig {
	r := newRig(t, asGateway)
	r.shareTable.leaks = leaks
	r.allowed("alice", rule)
	r.shareTable.Table = r.newTable(owner.Holding)
	r.pass(time.Second)
	return r
}

func TestDenialByAForgottenShareHoldsOnlyForThatShare(t *testing.T) {
	rule := daily(t, 6)
	expect(t, "remembered although the table keeps its shares", useUpAndForget(t, rule, false).allowed("alice", rule), 2)
	r := useUpAndForget(t, rule, true)
	expect(t, "a second share", r.allowed("alice", rule), 0)
	c := r.take("alice", rule, 1)
	expect(t, "the wait", r.fail(c).RetryAfter, time.Second)
	expect(t, "the whole limit is used up", r.RemembersDenial(r.now, &c, new(limit.Verdict)), false)
	c.Hold = algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Resumed}
	expect(t, "held by a running request", r.fail(c).Held, 1)
	r.sharers = 2
	expect(t, "a larger share, beside the hold", r.allowed("alice", rule), 2)
}

func TestARefundOrSettleOrResetEndsTheDenialByAShare(t *testing.T) {
	rule := daily(t, 6)
	for name, giveBack := range map[string]func(*rig, *owner.Call){
		"refund": func(r *rig, c *owner.Call) {
			r.canceled = true
			c.Mode = algorithm.Refund
			r.CancelUnreported(r.now, c, new(limit.Verdict))
		},
		"settle": func(r *rig, c *owner.Call) {
			c.Mode, c.Cost = algorithm.Settle, 0
			r.Settle(r.now, c, true)
		},
		"reset": func(r *rig, c *owner.Call) { r.Reset(r.now, 0, c.ID) },
	} {
		r := useUpAndForget(t, rule, true)
		c := r.take("alice", rule, 1)
		giveBack(r, &c)
		expect(t, name, r.allowed("alice", rule), 2)
	}
}

func TestAResetEmptiesTheShareAndTheTally(t *testing.T) {
	rule := daily(t, 6)
	for as, want := range map[role]int{asGateway: 2, asStandby: 6} {
		r := newRig(t, as)
		r.allowed("alice", rule)
		r.Reset(r.now, 0, owner.Seed(1).ID([]byte("alice")))
		expect(t, "allowed", r.allowed("alice", rule), want)
	}
}

func TestAHoldBeyondTheCapacityLeavesTheShare(t *testing.T) {
	r := newRig(t, asGateway, func(cfg *Config) { cfg.Capacity = 3 })
	rule := daily(t, 9)
	r.fail(r.take("bob", rule, 1))
	c := r.take("alice", rule, 3)
	c.Hold = algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Exact}
	expect(t, "allowed", r.fail(c).Allowed, false)
	r.pass(time.Second)
	expect(t, "the whole share", r.fail(r.take("alice", rule, 3)).Allowed, true)
}

func TestTheRulesOfSharesAreBounded(t *testing.T) {
	r := newRig(t, asGateway)
	first := daily(t, 99)
	expect(t, "a share is made once", r.shares.rule(first), r.shares.rule(first))
	for i := range int64(2*maxShareRules + 1) {
		r.shares.rule(daily(t, 100+i))
	}
	if len(r.shares.rules) > maxShareRules {
		t.Errorf("%d shares are kept", len(r.shares.rules))
	}
}

func TestAShareUndoesACallOnlyInItsOwnWindow(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", ruleOf(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 9, Window: time.Second}), 1)
	allowedAt := r.now
	r.fail(c)
	r.pass(time.Second)
	r.fail(c)
	r.shares.undo(r.now, allowedAt, &c)
	expect(t, "the rest of the share", r.allowed("alice", c.Rule), 2)
}

func TestAResetLeavesRunningRequestsInTheShare(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.take("alice", ruleOf(t, limit.Spec{Algorithm: limit.Concurrency, Limit: 3}), 1)
	c.Hold = algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Exact}
	expect(t, "the first request", r.fail(c).Allowed, true)
	r.Reset(r.now, 0, c.ID)
	c.Hold.Serial++
	expect(t, "the second request", r.fail(c).Allowed, false)
}
