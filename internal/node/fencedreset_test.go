package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// The owner is cut off until the others have taken over, but returns before it would decide on its own.
func TestAFencedOwnerUndoesNoReset(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, `
tiers:
  default:
    - {name: bucket, algorithm: token_bucket, limit: 10, window: 24h, block_for: 1h}
    - {name: fixed, algorithm: fixed_window, limit: 10, window: 24h}
    - {name: log, algorithm: sliding_window_log, limit: 10, window: 24h, durability: none}
    - {name: sliding, algorithm: sliding_window_counter, limit: 10, window: 24h}
`))
		defer stop(t, nodes...)
		var requests []limit.Request
		for i := range 12 {
			req := limit.Request{Key: fmt.Sprint("k", i), Secret: true, Cost: 3}
			requests = append(requests, req)
			denyEverywhere(t, nodes, req)
		}
		m.isolate(2)
		time.Sleep(5 * time.Second)
		for _, req := range requests {
			mustReset(t, nodes[0], req, "")
			check(t, nodes[0], req)
		}
		m.heal(2)
		time.Sleep(20 * time.Second)
		settle(t, nodes...)
		for _, req := range requests {
			if v := check(t, nodes[2], req); !v.Allowed || v.Remaining != 4 {
				t.Errorf("%s: got %+v, want 4 to remain", req.Key, v)
			}
		}
	})
}
