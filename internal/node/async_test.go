package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// The two tiers differ only in their durability, so owners know their rules by one ID.
const asyncRules = `
tiers:
  async: [{name: all, algorithm: sliding_window_log, limit: 50, window: 1h, durability: async}]
  auto: [{name: all, algorithm: sliding_window_log, limit: 50, window: 1h}]
`

// Whichever node is asked, and whichever rule the owner has seen first, only the default waits for the replica.
func TestAsyncChecksDoNotWaitForTheReplica(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, asyncRules)
		var nodes []*Node
		for i := range 3 {
			nodes = append(nodes, start(t, m.config(t, i, set)))
		}
		defer stop(t, nodes...)
		time.Sleep(3 * time.Second)
		own := &limit.CallerLimit{Name: "own", Algorithm: limit.SlidingWindowLog, Limit: 50, Window: time.Hour, Durability: limit.DurabilityAsync}
		copies := func() (n int64) {
			for _, node := range nodes {
				n += node.table.Stats().Counters
			}
			return n
		}
		for _, tt := range []struct {
			req    limit.Request
			atOnce int64
		}{
			{limit.Request{Key: "alice", Tier: "async"}, 1},
			{limit.Request{Key: "bob", Tier: "auto"}, 2},
			{limit.Request{Key: "carol", Limit: own}, 1},
		} {
			for i := range 9 {
				req, before := tt.req, copies()
				req.Key += fmt.Sprint(i)
				check(t, nodes[i%len(nodes)], req)
				if got := copies() - before; got != tt.atOnce {
					t.Errorf("%s is answered when it has %d copies, want %d", req.Key, got, tt.atOnce)
				}
				time.Sleep(200 * time.Millisecond)
				if got := copies() - before; got != 2 {
					t.Errorf("%s has %d copies after the flush", req.Key, got)
				}
			}
		}
	})
}
