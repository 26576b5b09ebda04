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

// withRemoteTable returns a router whose only peer decides with a table.
func withRemoteTable(t *testing.T) *fixture {
	f := newFixture(t, nil)
	t.Cleanup(f.Close)
	remote := table(params.Partitions, wall)
	peer := peerFunc(func(c *owner.Call, _ int64) (limit.Verdict, error) { return answer(remote, c) })
	f.publish(t, map[membership.NodeID]Peer{other: peer})
	return f
}

func (f *fixture) claim(t *testing.T, name []byte, rule *algorithm.Rule, mode algorithm.Mode, claim owner.Claim) (v limit.Verdict) {
	t.Helper()
	c := owner.Call{Charge: algorithm.Charge{Counter: name, Rule: rule, Cost: 1, Mode: mode}, Claim: &claim}
	if err := f.Router.Decide(t.Context(), &c, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func TestAWaiterPassesTheDenialsThatItsClaimCauses(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := withRemoteTable(t)
		name, rule := f.nameOf(t, other), tokens(t, 1)
		claim := owner.Claim{Waiter: 1, Lasts: owner.ClaimLife}
		f.claim(t, name, rule, algorithm.Peek, claim)
		f.take(t, name, rule, 1)
		if v := f.take(t, name, rule, 1); v.Reason != limit.InUse || v.Source != limit.SourceDenyCache {
			t.Fatalf("a check beside the claim gets %+v", v)
		}
		if v := f.claim(t, name, rule, algorithm.Take, claim); !v.Allowed {
			t.Errorf("the waiter gets %+v", v)
		}
	})
}

func TestADenialEndsWithItsClaim(t *testing.T) {
	for _, isWithdrawn := range []bool{false, true} {
		bubble.Test(t, func(t *testing.T) {
			f := withRemoteTable(t)
			name, rule := f.nameOf(t, other), tokens(t, 1)
			f.claim(t, name, rule, algorithm.Peek, owner.Claim{Waiter: 1, Lasts: time.Millisecond})
			if f.take(t, name, rule, 1).Allowed {
				t.Fatal("a check passes the claim")
			}
			if isWithdrawn {
				f.claim(t, name, rule, algorithm.Peek, owner.Claim{Waiter: 1})
			} else {
				time.Sleep(algorithm.InUseFor)
			}
			if v := f.take(t, name, rule, 1); !v.Allowed {
				t.Errorf("withdrawn %v: a check gets %+v", isWithdrawn, v)
			}
		})
	}
}
