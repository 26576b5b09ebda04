//go:build !race

package forward

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// With the race detector a sync.Pool drops what it is given, now and then.
func TestDecideDoesNotAllocate(t *testing.T) {
	f := newFixture(t, nil)
	peer := peerFunc(func(*owner.Call, int64) (limit.Verdict, error) {
		return limit.Verdict{Allowed: true}, nil
	})
	full := peerFunc(func(*owner.Call, int64) (limit.Verdict, error) {
		return limit.Verdict{RetryAfter: time.Minute}, nil
	})
	f.publish(t, map[membership.NodeID]Peer{other: peer, third: full})
	rule := tokens(t, 1e9)
	for _, id := range []membership.NodeID{self, other, third} {
		call := owner.Call{Charge: algorithm.Charge{Counter: f.nameOf(t, id), Rule: rule, Cost: 1}}
		f.take(t, call.Counter, rule, 1)
		var v limit.Verdict
		if n := testing.AllocsPerRun(100, func() { f.Router.Decide(t.Context(), &call, &v) }); n >= 1 {
			t.Errorf("owned by %s: %v allocations", id, n)
		}
	}
}
