package node

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

const refunded = `
tiers:
  default:
    - {name: only, algorithm: fixed_window, limit: 100, window: 1h}
  tried:
    - {name: enforced, algorithm: fixed_window, limit: 100, window: 1h}
    - {name: tried, algorithm: fixed_window, limit: 1, window: 1h, shadow: true}
  open:
    - {name: none, unlimited: true}
`

// caller is a node, or a client of one, that checks and refunds.
type caller interface {
	Check(ctx context.Context, req limit.Request) (limit.Verdict, error)
	RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error)
}

// refunds runs test with the first of two nodes, and with a client that knows only that.
func refunds(t *testing.T, test func(t *testing.T, m *memory, nodes []*Node, a caller)) {
	for name, connect := range map[string]func(*testing.T, *Node) caller{
		"node":   func(_ *testing.T, n *Node) caller { return n },
		"client": func(t *testing.T, n *Node) caller { return through(t, n) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				nodes := cluster(t, m, 2, parseRules(t, refunded))
				test(t, m, nodes, connect(t, nodes[0]))
				stop(t, nodes...)
			})
		})
	}
}

// through asks the node through its gRPC door.
func through(t *testing.T, n *Node) *client.Client {
	t.Helper()
	door, l := grpcfront.New(grpcfront.Config{Checker: n}), bufconn.Listen(1<<20)
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := door.Serve(l); err != nil {
			t.Error(err)
		}
	})
	c, err := client.New(client.Config{
		Addresses: []string{"passthrough:///door"},
		Dial:      func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		door.Stop(context.Background())
		serving.Wait()
	})
	return c
}

// undo checks, and gives back what that has charged.
func undo(t *testing.T, a caller, req limit.Request) (checked limit.Verdict) {
	t.Helper()
	checked, err := a.Check(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.RefundCharged(t.Context(), req, checked); err != nil {
		t.Fatal(err)
	}
	return checked
}

// All is given back, whether the node that was asked has decided or one a hop away.
func TestRefundWhereverItWasCharged(t *testing.T) {
	t.Parallel()
	refunds(t, func(t *testing.T, _ *memory, nodes []*Node, a caller) {
		sources := map[membership.NodeID]int{}
		for i := range 60 {
			req := limit.Request{Key: fmt.Sprintf("cust_%d", i), Cost: 40}
			sources[owners(t, nodes[0], req)[0]]++
			undo(t, a, req)
			if v := check(t, nodes[0], limit.Request{Key: req.Key, Peek: true}); v.Remaining != 100 {
				t.Errorf("%s has %d left of 100: %v", req.Key, v.Remaining, sources)
			}
		}
		if len(sources) != 2 {
			t.Errorf("all keys have one owner: this has tested little")
		}
	})
}

// A limit in shadow that has refused was not charged. The other one was.
func TestRefundBesideShadow(t *testing.T) {
	t.Parallel()
	refunds(t, func(t *testing.T, _ *memory, nodes []*Node, a caller) {
		for i := range 10 {
			req := limit.Request{Key: fmt.Sprintf("cust_%d", i), Tier: "tried"}
			check(t, nodes[0], req)
			undo(t, a, req)
			req.Peek = true
			if got := left(check(t, nodes[0], req)); got != "enforced 99, tried 0" {
				t.Errorf("%s: %s are left", req.Key, got)
			}
		}
	})
}

// What charged nothing gives nothing back: a budget that others have used stays used.
func TestRefundOfWhatWasNotCharged(t *testing.T) {
	t.Parallel()
	refunds(t, func(t *testing.T, _ *memory, nodes []*Node, a caller) {
		check(t, nodes[0], limit.Request{Key: "k", Cost: 70})
		for name, req := range map[string]limit.Request{
			"a refusal": {Key: "k", Cost: 40}, "a peek": {Key: "k", Cost: 10, Peek: true}, "no limit": {Key: "k", Tier: "open"},
		} {
			undo(t, a, req)
			if v := check(t, nodes[0], limit.Request{Key: "k", Peek: true}); v.Remaining != 30 {
				t.Errorf("after %s %d are left of 30", name, v.Remaining)
			}
		}
	})
}

// The refund of what a fallback has admitted does not lower the usage that the owner had before.
func TestRefundOfAFallback(t *testing.T) {
	t.Parallel()
	refunds(t, func(t *testing.T, m *memory, nodes []*Node, a caller) {
		req := limit.Request{Key: keyOwned(t, nodes[0], "", "node-1"), Cost: 10}
		check(t, nodes[0], limit.Request{Key: req.Key, Cost: 50})
		m.isolate(1)
		v := undo(t, a, req)
		m.heal(1)
		if !v.Allowed || v.Source != limit.SourceFallback {
			t.Fatalf("the check has the verdict %+v", v)
		}
		time.Sleep(time.Minute) // the nodes agree again
		if v := check(t, nodes[1], limit.Request{Key: req.Key, Peek: true}); v.Remaining > 50 {
			t.Errorf("%d are left of 50", v.Remaining)
		}
	})
}
