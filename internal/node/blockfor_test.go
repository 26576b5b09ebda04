package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const blockingTier = `
tiers:
  default:
    - {name: attempts, algorithm: sliding_window_log, limit: 1, window: 10s, block_for: %s}
`

// blockKeys starts blocks for so many keys that each node owns some of them.
func blockKeys(t *testing.T, n *Node) []limit.Request {
	t.Helper()
	var blocked []limit.Request
	for i := range 20 {
		req := limit.Request{Key: fmt.Sprint("key-", i)}
		check(t, n, req)
		if v := check(t, n, req); v.Reason != limit.Blocked || v.Limits() != nil {
			t.Fatalf("the first denial of %s: %+v", req.Key, v)
		}
		blocked = append(blocked, req)
	}
	return blocked
}

func TestBlockedClientCostsNoHop(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, fmt.Sprintf(blockingTier, "1h")))
		defer stop(t, nodes...)
		for _, req := range blockKeys(t, nodes[0]) {
			for _, n := range nodes {
				check(t, n, req)
				if v := check(t, n, req); v.Reason != limit.Blocked || v.Source == limit.SourceForwarded {
					t.Errorf("%s at %s: %+v", req.Key, n.Name(), v)
				}
			}
		}
	})
}

// A node that has just seen quota left must not rely on that once another node has started a block.
func TestEveryNodeTellsABlockedClientTheWholeWait(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, `
tiers:
  default:
    - {name: attempts, algorithm: sliding_window_log, limit: 3, window: 15m, block_for: 2s}
    - {name: daily, algorithm: sliding_window_log, limit: 100, window: 24h}
`))
		defer stop(t, nodes...)
		for key := range 10 {
			for i := range 9 {
				v := check(t, nodes[i%3], limit.Request{Key: fmt.Sprint("key-", key)})
				if i >= 3 && (v.Reason != limit.Blocked || v.RetryAfter.Round(time.Minute) != 15*time.Minute) {
					t.Errorf("request %d of key %d: %+v", i, key, v)
				}
			}
		}
	})
}

func TestUsageWhileABlockIsCached(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, fmt.Sprintf(blockingTier, "1h")))
		defer stop(t, nodes...)
		expect := func(req limit.Request, state string, blockedFor time.Duration) {
			t.Helper()
			for _, n := range nodes {
				usage, err := n.Usage(t.Context(), req)
				if err != nil || max(0, time.Until(usage.Limits[0].BlockedUntil)).Round(time.Minute) != blockedFor {
					t.Errorf("the usage of %s at %s: %+v, %v; want a block of %v", req.Key, n.Name(), usage, err, blockedFor)
				}
				found, err := n.Lookup(t.Context(), req)
				if err != nil || found.Limits[0].State != state {
					t.Errorf("the lookup of %s at %s: %+v, %v; want %s", req.Key, n.Name(), found, err, state)
				}
			}
		}
		for _, req := range blockKeys(t, nodes[0]) {
			denyEverywhere(t, nodes, req)
			expect(req, status.LimitBlocked, time.Hour)
			mustReset(t, nodes[1], req, "")
			expect(req, status.LimitOpen, 0)
		}
	})
}

// A node remembers a denial for some seconds. It must not start a block once the client has quota again.
func TestOutdatedDenialStartsNoBlock(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, fmt.Sprintf(blockingTier, "1s")))
		defer stop(t, nodes...)
		blocked := blockKeys(t, nodes[0])
		time.Sleep(1100 * time.Millisecond)
		for _, req := range blocked { // the denial is cached, and still holds
			if v := check(t, nodes[0], req); v.Reason != limit.Blocked || v.RetryAfter.Round(time.Second) != 9*time.Second {
				t.Errorf("%s is not blocked again: %+v", req.Key, v)
			}
		}
		time.Sleep(1100 * time.Millisecond)
		for _, req := range blocked {
			if _, err := nodes[1].Refund(t.Context(), req); err != nil {
				t.Fatal(err)
			}
			if v := check(t, nodes[0], req); v.Reason == limit.Blocked {
				t.Errorf("%s is blocked after a refund: %+v", req.Key, v)
			}
		}
	})
}

func TestBlockUnderAChangedDuration(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := start(t, newMemory().config(t, 0, parseRules(t, fmt.Sprintf(blockingTier, "1m"))))
		defer stop(t, n)
		req := blockKeys(t, n)[0]
		time.Sleep(20 * time.Second)
		for duration, left := range map[string]time.Duration{"1h": 40 * time.Second, "30s": 10 * time.Second} {
			if err := putRules(n, parseRules(t, fmt.Sprintf(blockingTier, duration))); err != nil {
				t.Fatal(err)
			}
			if v := check(t, n, req); v.Reason != limit.Blocked || v.RetryAfter.Round(time.Second) != left {
				t.Errorf("under block_for: %s: %+v; want %v left", duration, v, left)
			}
		}
	})
}

// With on_failure: local, an owner that does not answer neither blocks a client nor lifts a known block.
func TestBlocksWhileAnOwnerIsUnreachable(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, `
tiers:
  default:
    - {name: attempts, algorithm: sliding_window_log, limit: 3, window: 1h, block_for: 1h}
`))
		defer stop(t, nodes...)
		var blocked []limit.Request
		for i := range 10 {
			req := limit.Request{Key: fmt.Sprint("blocked-", i), Cost: 3}
			for range 3 {
				check(t, nodes[0], req)
			}
			blocked = append(blocked, req)
		}
		shared := limit.Request{Key: ownedBy(t, nodes[0], "default", "node-2")}
		time.Sleep(6 * time.Second) // until the deny cache has forgotten
		m.isolate(2)
		defer m.heal(2)
		for _, allowed := range []bool{true, true, true, false, false} {
			if v := check(t, nodes[0], shared); v.Allowed != allowed || v.Reason != limit.NoReason {
				t.Errorf("by the replica: %+v", v)
			}
		}
		for _, req := range blocked {
			if v := check(t, nodes[0], req); v.Reason != limit.Blocked {
				t.Errorf("%s: %+v", req.Key, v)
			}
		}
	})
}

// The standby may have a copy of the window before the reset.
func TestFirstRequestWindowAfterAResetAndAMove(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, `
tiers:
  default:
    - {name: exports, algorithm: fixed_window, limit: 1000, window: 1h, starts: first_request}
`))
		defer stop(t, nodes[:2]...)
		req := limit.Request{Key: ownedBy(t, nodes[0], "default", "node-2"), Cost: 1000}
		check(t, nodes[0], req)
		time.Sleep(5 * time.Second)
		mustReset(t, nodes[0], req, "")
		time.Sleep(5 * time.Second)
		req.Cost = 1
		check(t, nodes[0], req)
		began := time.Now()
		stop(t, nodes[2])
		v := check(t, nodes[1], req)
		if v.Remaining != 998 || (time.Since(began)+v.ResetAfter).Round(time.Second) != time.Hour {
			t.Errorf("%v after the window began: %+v", time.Since(began), v)
		}
	})
}

func TestAResetLiftsABlock(t *testing.T) {
	t.Parallel()
	for _, rule := range []string{"", "attempts"} {
		bubble.Test(t, func(t *testing.T) {
			nodes := cluster(t, newMemory(), 3, parseRules(t, fmt.Sprintf(blockingTier, "1h")))
			defer stop(t, nodes[:2]...)
			blocked := blockKeys(t, nodes[0])
			for i, req := range blocked {
				denyEverywhere(t, nodes, req)
				mustReset(t, nodes[1], req, rule)
				if v := check(t, nodes[i%3], req); !v.Allowed {
					t.Errorf("%s after a reset of %q: %+v", req.Key, rule, v)
				}
			}
			time.Sleep(11 * time.Second) // the window ends, but the block would not
			stop(t, nodes[2])
			for _, req := range blocked {
				if v := check(t, nodes[0], req); !v.Allowed {
					t.Errorf("%s after a move: %+v", req.Key, v)
				}
				if v := check(t, nodes[0], req); v.Reason != limit.Blocked || v.RetryAfter != time.Hour {
					t.Errorf("%s is not blocked again: %+v", req.Key, v)
				}
			}
		})
	}
}
