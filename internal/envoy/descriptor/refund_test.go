package descriptor

import (
	"context"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// refundRecorder notes the costs of the refunds that it passes on.
type refundRecorder struct {
	*service
	costs []int64
}

func (r *refundRecorder) Apply(ctx context.Context, charges []algorithm.Charge, verdicts []limit.Verdict) error {
	for _, c := range charges {
		if c.Mode == algorithm.Refund {
			r.costs = append(r.costs, c.Cost)
		}
	}
	return r.service.Apply(ctx, charges, verdicts)
}

func TestNegativeHitsAreNeverAReset(t *testing.T) {
	r := &refundRecorder{service: newService(fixed("a", 10))}
	r.decide(t, request(hits("a", 10)))
	d := ownHits("a", limit.MaxCost)
	d.Negative = true
	if _, err := r.Decide(t.Context(), r, request(d)); err != nil {
		t.Fatal(err)
	}
	if len(r.costs) != 1 || r.costs[0] >= limit.MaxCost {
		t.Errorf("the refunds cost %v, want one below MaxCost", r.costs)
	}
	if used := r.used(t, d); used != 0 {
		t.Errorf("%d are still used", used)
	}
}
