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

// The other cluster's ring may be published before the counters that this node brings along are in place.
func TestCheckWaitsForTheMove(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		defer f.Close()
		f.SetMoving(true)
		f.publish(t, map[membership.NodeID]Peer{other: peerFunc(func(*owner.Call, int64) (limit.Verdict, error) {
			t.Error("the new owner was asked")
			return limit.Verdict{Allowed: true}, nil
		})})
		name, rule := f.nameOf(t, other), tokens(t, 10)
		all := owner.Call{ID: f.cfg.Seed.ID(name), Charge: algorithm.Charge{Counter: name, Rule: rule, Cost: 10}}
		all.Partition, _, _ = f.Locate(name)
		time.AfterFunc(12*time.Millisecond, func() {
			if _, err := answer(f.local, &all); err != nil {
				t.Error(err)
			}
			f.Carried()
			f.SetMoving(false)
		})
		if v := f.take(t, name, rule, 1); v.Allowed || v.Source == limit.SourceFallback {
			t.Errorf("verdict %+v, want a denial by the carried counter", v)
		}
	})
}
