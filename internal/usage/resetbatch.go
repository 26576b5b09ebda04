package usage

import (
	"context"
	"net/http"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// maxResetBatch is how many counters a reset empties at once. Each may have two stored names, and together they must not
// be more than the counters of one request.
const maxResetBatch = limit.MaxLimits / 2

// emptyCounters has the owners empty the counters, one list after another. It stops at the first batch that fails, unless
// that batch is for CORS preflights. Such a counter rarely exists and usually has another owner, so it must not keep a
// quota from being reset.
func (v *View) emptyCounters(ctx context.Context, lists ...[]algorithm.Charge) error {
	skipPreflights := false // after one failure, so that a silent owner delays the reset only once
	for _, batch := range resetBatches(lists) {
		isPreflight := isForPreflights(&batch[0])
		if isPreflight && skipPreflights {
			continue
		}
		if v.emptyBatch(ctx, batch) == nil {
			continue
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if isPreflight {
			skipPreflights = true
			continue
		}
		return front.NewProblem(http.StatusServiceUnavailable, "", "the owner of a counter did not confirm the reset; it is safe to retry")
	}
	return nil
}

func (v *View) emptyBatch(ctx context.Context, batch []algorithm.Charge) error {
	calls := make([]owner.Call, len(batch))
	for i, c := range batch {
		calls[i].Charge = algorithm.Charge{Counter: c.Counter, Rule: c.Rule, Mode: algorithm.Refund, Cost: limit.MaxCost}
		v.useRegionShare(&calls[i])
	}
	return v.cfg.Counters.DecideAll(ctx, storedCalls(calls), make([]limit.Verdict, len(calls)))
}

// resetBatches cuts each list into batches, and keeps the order.
func resetBatches(lists [][]algorithm.Charge) (batches [][]algorithm.Charge) {
	for _, list := range lists {
		for len(list) > 0 {
			n := 1
			for n < min(len(list), maxResetBatch) && mayShareBatch(&list[0], &list[n]) {
				n++
			}
			batches = append(batches, list[:n])
			list = list[n:]
		}
	}
	return batches
}

// mayShareBatch reports whether two counters can be emptied in any order, and whether their failures count alike.
func mayShareBatch(a, b *algorithm.Charge) bool {
	return a.Rule.IsBlock() == b.Rule.IsBlock() && isForPreflights(a) == isForPreflights(b)
}

func isForPreflights(c *algorithm.Charge) bool {
	_, found := counter.Name(c.Counter).CutPreflight()
	return found
}
