package forward

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// flakyOwner is another node that decides by a table of its own, unless it is down.
type flakyOwner struct {
	table *owner.Table
	down  bool
}

func withFlakyOwner(t testing.TB) (*fixture, *flakyOwner) {
	f := newFixture(t, nil)
	o := &flakyOwner{table: table(params.Partitions, wall)}
	f.publish(t, map[membership.NodeID]Peer{other: peerFunc(func(c *owner.Call, _ int64) (limit.Verdict, error) {
		if o.down {
			return limit.Verdict{}, ErrTimeout
		}
		return answer(o.table, c)
	})})
	return f, o
}

func daily(t testing.TB, n int64) *algorithm.Rule {
	return ruleOf(t, limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: n, Window: 24 * time.Hour})
}

func TestDenialLastsUntilItsRetryTime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, o := withFlakyOwner(t)
		rule := daily(t, 10)
		name := f.nameOf(t, other)
		f.take(t, name, rule, 8)
		f.take(t, name, rule, 3) // denied
		o.down = true
		time.Sleep(23 * time.Hour)
		for _, cost := range []int64{3, 4} {
			v := f.take(t, name, rule, cost)
			if v.Allowed || v.Source != limit.SourceFallback || v.RetryAfter != time.Hour || v.Limit != 10 {
				t.Errorf("cost %d after 23 hours: %+v", cost, v)
			}
		}
		if v := f.take(t, name, rule, 1); !v.Allowed {
			t.Errorf("a smaller cost was never denied: %+v", v)
		}
		time.Sleep(time.Hour)
		if v := f.take(t, name, rule, 3); !v.Allowed {
			t.Errorf("after the retry time: %+v", v)
		}
	})
}

func TestOwnDenialOutlastsAHandOver(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.publish(t, nil)
		rule := daily(t, 10)
		name := f.nameOf(t, self)
		f.take(t, name, rule, 10)
		f.take(t, name, rule, 1) // denied
		partition, _, _ := f.Locate(name)
		f.local.SetPhase(partition, owner.Released)
		f.local.SetPhase(partition, owner.None)
		if v := f.take(t, name, rule, 1); v.Allowed || v.Source != limit.SourceFallback {
			t.Errorf("%+v", v)
		}
	})
}

func TestDenialSurvivesALostRefundAndALoweredLimit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, o := withFlakyOwner(t)
		name := f.nameOf(t, other)
		f.take(t, name, daily(t, 10), 10)
		f.take(t, name, daily(t, 10), 1) // denied
		time.Sleep(time.Minute)
		o.down = true
		if _, err := f.Decide(t.Context(), &algorithm.Charge{Counter: name, Rule: daily(t, 10), Cost: 1, Mode: algorithm.Refund}); err == nil {
			t.Fatal("the refund was not lost")
		}
		for _, n := range []int64{10, 8} {
			if v := f.take(t, name, daily(t, n), 1); v.Allowed || v.Limit != n {
				t.Errorf("at a limit of %d: %+v", n, v)
			}
		}
	})
}

// After a refund that is too small for the denied cost, the remembered retry time may be too late.
func TestRefundDropsTheDenial(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, o := withFlakyOwner(t)
		rule := tokens(t, 60)
		name := f.nameOf(t, other)
		f.take(t, name, rule, 60)
		f.take(t, name, rule, 20) // denied for 20 s
		f.Decide(t.Context(), &algorithm.Charge{Counter: name, Rule: rule, Cost: 15, Mode: algorithm.Refund})
		o.down = true
		time.Sleep(5 * time.Second)
		if v := f.take(t, name, rule, 20); !v.Allowed {
			t.Errorf("%+v", v)
		}
	})
}

func TestRememberedDenialYieldsToTheOwner(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *flakyOwner, *owner.Call){
		"a refund at another node": func(_ *testing.T, o *flakyOwner, c *owner.Call) { answer(o.table, c) },
		"a raised limit":           func(t *testing.T, _ *flakyOwner, c *owner.Call) { c.Rule = daily(t, 20) },
	} {
		bubble.Test(t, func(t *testing.T) {
			f, o := withFlakyOwner(t)
			c := owner.Call{Charge: algorithm.Charge{Counter: f.nameOf(t, other), Rule: daily(t, 10), Cost: 5, Mode: algorithm.Refund}}
			c.ID = f.cfg.Seed.ID(c.Counter)
			c.Partition, _, _ = f.Locate(c.Counter)
			f.take(t, c.Counter, c.Rule, 10)
			f.take(t, c.Counter, c.Rule, 1) // denied
			change(t, o, &c)
			time.Sleep(maxDenial)
			if v := f.take(t, c.Counter, c.Rule, 1); !v.Allowed || v.Source != limit.SourceForwarded {
				t.Errorf("%s, while the owner answers: %+v", name, v)
			}
			o.down = true
			if v := f.take(t, c.Counter, c.Rule, 1); !v.Allowed {
				t.Errorf("%s, in a later outage: %+v", name, v)
			}
		})
	}
}

// An allowed call waits for the standby and a denial does not, so this node's denial of a burst may come first.
func TestOvertakenAdmissionKeepsAnOwnDenial(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		c := &owner.Call{Charge: algorithm.Charge{Rule: daily(t, 5), Cost: 1}}
		waitingSince := f.cfg.Now()
		time.Sleep(time.Millisecond)
		admittedAt := f.cfg.Now()
		time.Sleep(time.Millisecond)
		f.noteOwn(waitingSince, c, &limit.Verdict{Limit: 5, RetryAfter: time.Hour})
		f.noteOwn(admittedAt, c, &limit.Verdict{Allowed: true, Limit: 5, Remaining: 1})
		if !f.decider.RemembersDenial(f.cfg.Now(), c, new(limit.Verdict)) {
			t.Error("an admission from before the denial has erased it")
		}
	})
}
