package owner

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// Law: after a reset, a copy of the old window neither comes back nor adds its count to the new window.
func TestLawCopiesOfFirstRequestWindows(t *testing.T) {
	rule := mustRule(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 1000, Window: time.Minute, Starts: limit.StartsFirstRequest})
	for seed := range uint64(longtest.Size(histories/10, histories)) {
		r := rand.New(rand.NewPCG(seed, 1))
		holder := newSingle(t, rule, Holding)
		copies, now := holder.live(r, minuteStart, 1+r.IntN(30))
		merged := newSingle(t, rule, Acquiring).merge(now, Copied, pick(r, copies, r.IntN(8))...)
		if got, want := merged.left(now), holder.left(now); got != want {
			t.Fatalf("seed %d: %v are left, want %v", seed, got, want)
		}
	}
}
