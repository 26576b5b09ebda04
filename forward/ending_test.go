package forward

import (
	"errors"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

func TestARouterThatHasEndedRefusesRequests(t *testing.T) {
	k := newTrio(t)
	k.Close()
	charges := []algorithm.Charge{unit(k.named(t, self, 0), tokens(t, 9)), unit(k.named(t, other, 1), tokens(t, 9))}
	if _, err := k.decideAll(t.Context(), charges); !errors.Is(err, ErrLeft) || k.b.asked.Load() != 0 {
		t.Errorf("the error is %v, and the owner was asked %d times", err, k.b.asked.Load())
	}
}
