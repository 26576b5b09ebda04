package limiter

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// A callCountingNode counts the checks and refunds that a server gets.
type callCountingNode struct {
	*node.Node
	calls atomic.Int64
}

func (n *callCountingNode) Reserve(ctx context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	n.calls.Add(1)
	return n.Node.Reserve(ctx, req)
}

func (n *callCountingNode) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	n.calls.Add(1)
	return n.Node.Refund(ctx, req)
}

func TestAFloodUnderNestedLimitsStaysAtTheInstance(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		server := &callCountingNode{Node: nodeWith(t, nil)}
		rl := New(serversWith(t, server), quiet(), By(userOf))
		daily := rl.Policy("daily", 1000, 24*time.Hour)
		h := daily.Handler(rl.Limit("hourly", 100, time.Hour)(rl.Limit("burst", 3, time.Minute)(ok())))
		expect(t, "served", passed(h, "/?user=ann"), 3)
		before := server.calls.Load()
		var flood sync.WaitGroup
		for range 8 {
			flood.Go(func() {
				for range 625 {
					expect(t, "the status", send(h, "/?user=ann").Code, http.StatusTooManyRequests)
					time.Sleep(2 * time.Millisecond)
				}
			})
		}
		flood.Wait()
		time.Sleep(2 * time.Second)
		if calls := server.calls.Load() - before; before == 0 || calls >= 100 {
			t.Errorf("5,000 denied requests have caused %d calls, and the first ten %d", calls, before)
		}
		elsewhere := New(server.Node).Policy("daily", 1000, 24*time.Hour)
		expect(t, "remaining at another instance", remainingOf(t, elsewhere, "ann"), 997)
	})
}

// Whatever a client floods, the outer limit allows exactly its number of the requests that the inner limit lets pass.
func TestLawAFloodCostsNoQuotaAndGainsNone(t *testing.T) {
	longtest.Checks(t, 20)
	rapid.Check(t, func(rt *rapid.T) {
		outerLimit := rapid.IntRange(2, 8).Draw(rt, "outer")
		paths := rapid.SliceOfN(rapid.SampledFrom([]string{"/a", "/a", "/a", "/a?skip=1", "/b?skip=1", "pause"}), 1, 40).Draw(rt, "paths")
		var problem string
		bubble.Test(t, func(t *testing.T) {
			rl := New(serversWith(t, nodeWith(t, nil)), quiet(), By(func(*http.Request) string { return "ann" }))
			skips := Skip(func(r *http.Request) bool { return r.URL.Query().Has("skip") })
			h := rl.Limit("outer", int64(outerLimit), time.Hour)(rl.Limit("inner", 1, time.Hour, skips)(ok()))
			served, servedByInner := 0, 0
			for i, path := range paths {
				if path == "pause" {
					time.Sleep(600 * time.Millisecond)
					continue
				}
				time.Sleep(time.Millisecond)
				want := served < outerLimit && (path != "/a" || servedByInner == 0)
				if got := send(h, path).Code == http.StatusOK; got != want {
					problem = fmt.Sprintf("request %d is served: %t", i, got)
					return
				}
				if want {
					served++
				}
				if want && path == "/a" {
					servedByInner++
				}
			}
		})
		if problem != "" {
			rt.Fatal(problem)
		}
	})
}
