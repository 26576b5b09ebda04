package client_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// reserver gives each request a hold after a delay, and notes the costs. Package
// internal/node has the tests with real nodes.
type reserver struct {
	*counters
	delay time.Duration

	noting sync.Mutex
	costs  []int64
}

func (r *reserver) Reserve(ctx context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	time.Sleep(r.delay)
	v, err := r.Check(ctx, req)
	h := limit.NewHold(r)
	return &h, v, err
}

func (r *reserver) Settle(cost int64) {
	r.noting.Lock()
	defer r.noting.Unlock()
	r.costs = append(r.costs, cost)
}

func (r *reserver) want(t *testing.T, costs ...int64) {
	t.Helper()
	r.noting.Lock()
	defer r.noting.Unlock()
	if !slices.Equal(r.costs, costs) {
		t.Errorf("settled with %v, want %v", r.costs, costs)
	}
}

func (n *nodes) startReserver(name string, delay time.Duration) *reserver {
	r := &reserver{counters: perMinute(n.t, 100), delay: delay}
	d := &door{Server: grpcfront.New(grpcfront.Config{Checker: fronttest.Node(r)}), l: bufconn.Listen(1 << 20)}
	d.serving.Go(func() { _ = d.Serve(d.l) })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.doors[name] = d
	return r
}

func TestAHoldThatNobodyWaitsForIsReleased(t *testing.T) {
	for name, test := range map[string]struct{ delay, patience, within time.Duration }{
		"the caller gives up": {100 * time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond},
		"the answer is late":  {1500 * time.Millisecond, time.Hour, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				n := newNodes(t)
				r := n.startReserver("a", test.delay)
				ctx, cancel := context.WithCancel(t.Context())
				defer time.AfterFunc(test.patience, cancel).Stop()
				if h, _, err := n.client("a").Reserve(ctx, key(0)); h != nil || err == nil {
					t.Fatalf("%v, %v", h, err)
				}
				time.Sleep(test.within)
				r.want(t, 0)
			})
		})
	}
}

func TestAHoldWaitsForTheOnlyNodeToComeBack(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		first := n.startReserver("a", 0)
		h, _, err := n.client("a").Reserve(t.Context(), key(0))
		if err != nil {
			t.Fatal(err)
		}
		n.stop("a")
		h.Settle(812)
		time.Sleep(10 * time.Second)
		second := n.startReserver("a", 0)
		time.Sleep(2 * time.Second)
		first.want(t, 0)
		second.want(t, 812)
	})
}
