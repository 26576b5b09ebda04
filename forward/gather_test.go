package forward

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/owner"
)

// A request sleeps until its last answer, but each hop is timed until its own answer.
func TestASlowOwnerDoesNotLengthenOtherHops(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		k := newTrio(t)
		k.b.fails = func(*owner.Call) error { time.Sleep(time.Millisecond); return nil }
		k.c.fails = func(*owner.Call) error { time.Sleep(9 * time.Millisecond); return nil }
		rule := tokens(t, 5)
		k.takeAll(t,
			algorithm.Charge{Counter: k.named(t, other, 1), Rule: rule, Cost: 1},
			algorithm.Charge{Counter: k.named(t, third, 2), Rule: rule, Cost: 1},
		)
		if want := []time.Duration{time.Millisecond, 9 * time.Millisecond}; !slices.Equal(k.witness.hops, want) {
			t.Errorf("the hops took %v, want %v", k.witness.hops, want)
		}
	})
}
