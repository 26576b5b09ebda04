package usage_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestAResetEmptiesCountersInBatches(t *testing.T) {
	w := newWorld(t, rules.PlainNames, ruleForEachRoute(200))
	w.useRoutes("alice", 200)
	result, err := w.Reset(t.Context(), limit.Request{Key: "alice"}, "")
	w.must(err)
	var sizes []int
	for _, batch := range w.refunds {
		sizes = append(sizes, len(batch))
	}
	if want := []int{96, 96, 8, 96, 96, 8}; !slices.Equal(sizes, want) || len(result.Cleared) != 200 {
		t.Errorf("cleared %d limits in batches of %v, want 200 in %v", len(result.Cleared), sizes, want)
	}
	for _, l := range w.report(limit.Request{Key: "alice"}).Limits {
		if l.Used > 0 {
			t.Errorf("after the reset: %+v", l)
		}
	}
}

const twoRulesWithBlocks = `
tiers:
  default:
    - {name: a, route_pattern: GET /a, algorithm: fixed_window, limit: 5, window: 1h, block_for: 1m}
    - {name: b, route_pattern: GET /b, algorithm: fixed_window, limit: 5, window: 1h, block_for: 1m}
`

func TestBlocksAreLiftedAfterTheirCounters(t *testing.T) {
	for _, c := range []struct {
		failing string
		want    []string
		fails   bool
	}{
		{"", []string{"counters", "preflight counters", "blocks", "preflight blocks"}, false},
		{"preflight counters", []string{"counters", "preflight counters", "blocks"}, false},
		{"counters", []string{"counters"}, true},
	} {
		w := newWorld(t, rules.PlainNames, twoRulesWithBlocks)
		w.fail = func(call *owner.Call) error {
			if len(w.refunds) > 0 && kindOfCounter(call) == c.failing {
				return errDown
			}
			return nil
		}
		_, err := w.Reset(t.Context(), limit.Request{Key: "alice"}, "")
		if (err != nil) != c.fails {
			t.Errorf("if the %s fail: %v", c.failing, err)
		}
		var kinds []string
		for _, batch := range w.refunds {
			if len(batch) != 2 || kindOfCounter(&batch[0]) != kindOfCounter(&batch[1]) {
				t.Fatalf("got the batch %+v", batch)
			}
			kinds = append(kinds, kindOfCounter(&batch[0]))
		}
		expect(t, fmt.Sprintf("the batches if %q fail", c.failing), kinds, c.want...)
	}
}

func kindOfCounter(call *owner.Call) string {
	kind := "counters"
	if call.Rule.IsBlock() {
		kind = "blocks"
	}
	if _, found := counter.Name(call.Counter).CutPreflight(); found {
		return "preflight " + kind
	}
	return kind
}
