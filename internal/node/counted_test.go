package node

import (
	"fmt"
	"sync"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// Checks at the same time, alone or in batches, are all counted.
func TestChecksAreCountedExactly(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := start(t, newMemory().config(t, 0, parseRules(t, benchRules)))
		defer stop(t, n)
		const callers, rounds, batch = 16, 50, 3
		var running sync.WaitGroup
		for c := range callers {
			running.Go(func() {
				req := limit.Request{Key: fmt.Sprint(c % 4)}
				for range rounds {
					if _, err := n.Check(t.Context(), req); err != nil {
						t.Error(err)
					}
					n.CheckAll(t.Context(), []limit.Request{req, req, req}, func(_ int, _ *limit.Verdict, err error) {
						if err != nil {
							t.Error(err)
						}
					})
				}
			})
		}
		running.Wait()
		var total float64
		for _, counted := range checksOf(t, n) {
			total += counted
		}
		if want := float64(callers * rounds * (1 + batch)); total != want {
			t.Errorf("counted %v, want %v", total, want)
		}
	})
}
