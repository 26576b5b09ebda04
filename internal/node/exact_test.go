package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/internal/level"
	"github.com/ringlimit/ringlimit/limit"
)

// A node of version 0.5.0 would start a counter from zero whenever its algorithm changes.
func TestSmallLimitsBecomeExactWhenTheLastOlderNodeLeaves(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, reportRules)
		nodes := cluster(t, m, 3, set)
		cfg := m.config(t, 3, set)
		cfg.Level = level.Minimum
		older := start(t, cfg)
		settle(t, append(nodes, older)...)

		sms := limit.CallerLimit{Name: "sms", Algorithm: limit.SlidingWindowCounter, Exact: true, Limit: 3, Window: time.Hour}
		sendAll := func(algorithm limit.Algorithm, allowed bool, remaining int64) {
			t.Helper()
			for i := range 12 {
				v := check(t, nodes[i%len(nodes)], limit.Request{Key: fmt.Sprint(i), Limit: &sms})
				if v.Rule.Algorithm != algorithm || v.Allowed != allowed || v.Remaining != remaining {
					t.Fatalf("%+v by %v", v, v.Rule.Algorithm)
				}
			}
		}
		sendAll(limit.SlidingWindowCounter, true, 2)
		stop(t, older)
		settle(t, nodes...)
		sendAll(limit.SlidingWindowLog, true, 1)
		time.Sleep(2 * time.Second) // until there are replicas

		m.kill(2)
		_ = nodes[2].close(t.Context())
		nodes = nodes[:2]
		defer stop(t, nodes...)
		time.Sleep(10 * time.Second)
		sendAll(limit.SlidingWindowLog, true, 0)
		sendAll(limit.SlidingWindowLog, false, 0)
	})
}
