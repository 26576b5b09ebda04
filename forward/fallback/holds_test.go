package fallback

import (
	"fmt"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// hold returns a call that holds 4 of Alice's 30 units.
func (r *rig) hold(serial uint64) owner.Call {
	c := r.take("alice", daily(r.t, 30), 4)
	c.Hold = algorithm.HoldRef{Requester: 1, Serial: serial, Kind: algorithm.Exact}
	return c
}

// release settles a hold at no cost.
func (r *rig) release(c owner.Call, byFallback bool) {
	c.Mode, c.Cost = algorithm.Settle, 0
	r.Settle(r.now, &c, byFallback)
}

func TestEachHoldIsSettledByItself(t *testing.T) {
	r := newRig(t, asGateway)
	r.fail(r.hold(1), r.standby)
	r.fail(r.hold(2), r.standby)
	r.fail(r.hold(3))
	expect(t, "holds in tallies", r.holds.count.Load(), 2)
	r.release(r.hold(1), true)
	r.release(r.hold(2), true)
	expect(t, "the corrections", fmt.Sprint(r.told), "[standby refund 4 standby refund 4]")
}

func TestTheShareSettlesOnlyItsOwnHolds(t *testing.T) {
	r := newRig(t, asGateway)
	c := r.hold(1)
	q, probes := r.Inquire(r.now, &c, Delay{Owner: Unreachable, MayAsk: true, FromOverload: noOverload})
	probes[0].Answer(nil, &lateError{})
	r.finish(part{c, owner.Result{Err: errDown}, Failure{Inquiry: q}})
	r.release(c, true)
	expect(t, "the share, although a tally may have had the hold too", r.allowed("alice", c.Rule), 10)

	r = newRig(t, asGateway)
	r.fail(r.take("alice", c.Rule, 1))
	c.Mode = algorithm.Settle
	r.Settle(r.now, &c, false)
	expect(t, "the share after a hold that the owner had allowed", r.allowed("alice", c.Rule), 9)
}

func TestADeniedHoldHoldsNothing(t *testing.T) {
	r := newRig(t, asGateway, func(cfg *Config) { cfg.Capacity = 3 })
	r.fail(r.take("alice", daily(t, 30), 26), r.standby)
	expect(t, "allowed beyond the capacity", r.fail(r.hold(1), r.standby).Allowed, false)
	expect(t, "the corrections", fmt.Sprint(r.told), "[standby refund 4]")

	large := r.hold(2)
	large.Cost = 5
	v := r.fail(large, r.standby)
	expect(t, "beyond the limit", limit.Verdict{Allowed: v.Allowed, Held: v.Held}, limit.Verdict{})
}
