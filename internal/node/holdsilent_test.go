package node

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/hold/holds"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// Calls end before, while and after their holder counts as dead. Half of them are Envoy's, which reports each end once.
func TestSettlesOutlastASilentRequester(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := holding(t, m, 3)
		defer stop(t, nodes...)
		ids := keepCalls(t, nodes[2], 5*time.Minute)
		m.isolate(2)
		time.AfterFunc(12*time.Second, func() { m.heal(2) })
		var settling sync.WaitGroup
		for key, id := range ids {
			if key%2 == 0 {
				settling.Go(func() { settleUntilAnswered(t, nodes[0], id) })
			} else {
				settling.Go(func() { nodes[0].holds.Envoy.SettleAll(t.Context(), []descriptor.Settlement{{ID: id, Cost: 500}}) })
			}
			time.Sleep(200 * time.Millisecond)
		}
		settling.Wait()
		settle(t, nodes...)
		time.Sleep(3 * time.Second)
		wantAllLeft(t, nodes[1], oneCallPaid)
	})
}

// settleUntilAnswered repeats a settle for as long as the error asks for that.
func settleUntilAnswered(t *testing.T, n *Node, id string) {
	t.Helper()
	for range 60 {
		err := n.Settle(t.Context(), id, 500)
		if _, retry := errors.AsType[*holds.UnconfirmedError](err); !retry {
			if err != nil {
				t.Errorf("the settle of a live hold: %v", err)
			}
			return
		}
		time.Sleep(time.Second)
	}
	t.Error("a settle has no final answer after a minute")
}

func TestTheHoldsOfACrashedHolderHaveEnded(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := holding(t, m, 3)
		defer stop(t, nodes[:2]...)
		ids := keepCalls(t, nodes[2], 5*time.Minute)
		m.kill(2)
		_ = nodes[2].close(t.Context())
		time.Sleep(5 * time.Second)
		if err := nodes[0].Settle(t.Context(), ids[0], 500); !errors.Is(err, requests.ErrNoHold) {
			t.Errorf("got %v", err)
		}
	})
}
