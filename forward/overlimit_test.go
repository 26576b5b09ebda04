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

// failingOwner returns a router, and a counter whose owner answers until *failure is set.
func failingOwner(t *testing.T) (f *fixture, name []byte, failure *error) {
	f, failure = newFixture(t, nil), new(error)
	counters := table(params.Partitions, wall)
	f.publish(t, map[membership.NodeID]Peer{other: peerFunc(func(c *owner.Call, _ int64) (limit.Verdict, error) {
		if *failure != nil {
			return limit.Verdict{}, *failure
		}
		return answer(counters, c)
	})})
	return f, f.nameOf(t, other), failure
}

func TestLateAnswersDoNotFreeAClientOverItsLimit(t *testing.T) {
	const seconds, perSecond = 30, 20
	for name, test := range map[string]struct {
		window  time.Duration
		before  int // checks that the owner decides, against a limit of 10
		failure error
		want    int
	}{
		"used up":            {time.Hour, 11, ErrTimeout, 0},
		"queue is full":      {time.Hour, 11, ErrOverloaded, 0},
		"quota has returned": {time.Second, 11, ErrTimeout, seconds * 5}, // this node's share
		"never denied":       {time.Hour, 10, ErrTimeout, seconds * perSecond},
		"owner is gone":      {time.Hour, 11, ErrUnreachable, seconds * perSecond},
	} {
		bubble.Test(t, func(t *testing.T) {
			f, counter, failure := failingOwner(t)
			rule := withFailure(ruleOf(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Window: test.window}), limit.FailAllow)
			for range test.before {
				f.take(t, counter, rule, 1)
			}
			*failure = test.failure
			time.Sleep(maxDenial)
			allowed := 0
			for range seconds * perSecond {
				if f.take(t, counter, rule, 1).Allowed {
					allowed++
				}
				time.Sleep(time.Second / perSecond)
			}
			if allowed != test.want {
				t.Errorf("%s: %d checks were allowed, want %d", name, allowed, test.want)
			}
		})
	}
}

// silentPeer has missed deadlines, and sent nothing, since the given time.
type silentPeer struct {
	Peer
	since time.Time
}

func (p silentPeer) Silence() time.Duration { return time.Since(p.since) }

func TestAllowAppliesOnceTheOwnerIsDown(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, counter, _ := failingOwner(t)
		rule := withFailure(ruleOf(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Window: time.Hour}), limit.FailAllow)
		f.take(t, counter, rule, 1)
		f.take(t, counter, rule, 1)
		time.Sleep(maxDenial)
		late := peerFunc(func(*owner.Call, int64) (limit.Verdict, error) { return limit.Verdict{}, ErrTimeout })
		f.publish(t, map[membership.NodeID]Peer{other: silentPeer{late, time.Now()}})
		if f.take(t, counter, rule, 1).Allowed {
			t.Error("allowed although the owner may only be busy")
		}
		time.Sleep(downAfter)
		if !f.take(t, counter, rule, 1).Allowed {
			t.Error("denied although the owner is down")
		}
	})
}

func TestRecallUsesOldDenialsOnlyIfAsked(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, counter, _ := failingOwner(t)
		rule := tokens(t, 1)
		expect := func(when string, fresh, stale bool) {
			c := &owner.Call{Charge: algorithm.Charge{Counter: counter, Rule: rule, Cost: 1}}
			var v limit.Verdict
			if f.Recall(c, false, &v) != fresh || f.Recall(c, true, &v) != stale {
				t.Errorf("%s: want fresh %v and stale %v", when, fresh, stale)
			}
		}
		f.take(t, counter, rule, 1)
		expect("before a denial", false, false)
		f.take(t, counter, rule, 1)
		expect("after a denial", true, true)
		time.Sleep(maxDenial)
		expect("when a refund may have been missed", false, true)
		time.Sleep(time.Minute)
		expect("after the wait", false, false)
	})
}
