package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

func TestAClientWithTooManyHoldsIsDeniedAndOthersAreNot(t *testing.T) {
	t.Parallel()
	slots := rules.AtOnce("slots", 100_000)
	slots.OnFailure = limit.FailAllow
	trial := slots
	trial.Shadow = true
	calls := rules.Rule{Name: "calls", Algorithm: limit.FixedWindow, Limit: 100_000, Window: 100_000 * time.Hour, PerRequest: true}
	set := rulestest.MustNew(rules.Tier("default", slots, calls), rules.Tier("trial", trial, calls))

	// The first node is asked. Memory runs out at that node, or at the other node if it owns the counter.
	for name, memory := range map[string][2]int64{"holder": {1 << 20, 1 << 30}, "owner": {1 << 30, 1 << 20}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				var nodes []*Node
				for i := range memory {
					cfg := m.config(t, i, set)
					cfg.Memory = memory[i]
					nodes = append(nodes, start(t, cfg))
				}
				defer stop(t, nodes...)
				settle(t, nodes...)
				n := nodes[0]

				req, holds := crowdOut(t, n, "default")
				_, v := reserve(t, n, req)
				if v.Reason != limit.TooManyHolds || v.Rule.Name != "slots" {
					t.Errorf("%+v", v)
				}
				wantLeft(t, n, req, fmt.Sprintf("slots %d+%d; calls %d+0; ", 100_000-len(holds), len(holds), 100_000-len(holds)))
				for i := range 10 {
					if _, v := reserve(t, n, limit.Request{Key: fmt.Sprint("other", i)}); !v.Allowed {
						t.Errorf("another client is denied: %+v", v)
					}
				}
				resumed := req
				resumed.Resume = true
				if _, v := reserve(t, n, resumed); !v.Allowed {
					t.Errorf("a running request is denied: %+v", v)
				}
				for _, h := range holds {
					h.Settle(0)
				}
				time.Sleep(time.Second)
				if _, v := reserve(t, n, req); !v.Allowed {
					t.Errorf("after the holds have ended: %+v", v)
				}

				req, _ = crowdOut(t, n, "trial")
				if _, v, err := n.Reserve(t.Context(), req); err != nil || !v.Allowed || v.Rule.Name != "calls" {
					t.Errorf("a shadow without room: %+v, %v", v, err)
				}
			})
		})
	}
}

// crowdOut finds a client whose first limit runs out of room for holds, and returns the holds that fit.
func crowdOut(t *testing.T, n *Node, tier string) (limit.Request, []*limit.Hold) {
	t.Helper()
	for key := range 40 {
		req := limit.Request{Key: fmt.Sprint(tier, key), Tier: tier}
		var holds []*limit.Hold
		for range 1000 {
			h, v, err := n.Reserve(t.Context(), req)
			if err != nil {
				t.Fatal(err)
			}
			first := v.Limits()[0]
			if first.Reason == limit.TooManyHolds {
				return req, holds
			}
			holds = append(holds, h)
			if first.Source != limit.SourceForwarded {
				h.Settle(0)
				break
			}
		}
	}
	t.Fatal("there is always room")
	return limit.Request{}, nil
}
