package limiter

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// withLines runs a test with a node, and as with RINGLIMIT_SERVERS.
func withLines(t *testing.T, test func(*testing.T, front.Checker)) {
	t.Run("node", func(t *testing.T) {
		bubble.Test(t, func(t *testing.T) { test(t, nodeWith(t, nil)) })
	})
	t.Run("servers", func(t *testing.T) {
		bubble.Test(t, func(t *testing.T) { test(t, connectedServers(t, nil)) })
	})
}

func TestWaitingCallersAreServedInOrder(t *testing.T) {
	const callers, perSecond = 200, 10
	for _, algorithm := range []limit.Algorithm{limit.LeakyBucket, limit.TokenBucket, limit.SlidingWindowLog, limit.FixedWindow} {
		withLines(t, func(t *testing.T, checker front.Checker) {
			api := New(checker, Algorithm(algorithm)).Policy("api", perSecond, time.Second)
			began := time.Now()
			served := make([]time.Duration, callers)
			var all sync.WaitGroup
			for i := range callers {
				all.Go(func() {
					expect(t, "the error", api.Wait(t.Context(), "key"), nil)
					served[i] = time.Since(began)
				})
				time.Sleep(20 * time.Millisecond)
			}
			all.Wait()
			const ideal = callers / perSecond * time.Second
			if last := served[callers-1]; !slices.IsSorted(served) || last > ideal+ideal/10 || last < ideal-2*time.Second {
				t.Errorf("%v: served after %v", algorithm, served)
			}
		})
	}
}

func TestALongLineFailsLateCallersAtOnceAndForgetsThoseThatGiveUp(t *testing.T) {
	withLines(t, func(t *testing.T, checker front.Checker) {
		api := New(checker, Algorithm(limit.LeakyBucket)).Policy("api", 2, time.Second)
		wait := func(ctx context.Context) error { return api.Wait(ctx, "key") }
		crowd, giveUp := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for range 100 {
			all.Go(func() { wait(crowd) })
			synctest.Wait()
		}
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		expect(t, "behind 100 callers", wait(ctx), context.DeadlineExceeded)
		_, denied := errors.AsType[*limit.DeniedError](api.WaitN(t.Context(), "key", 50))
		expect(t, "a cost above the limit is denied", denied, true)
		expect(t, "the time for both", time.Since(began), 0)

		giveUp()
		all.Wait()
		expect(t, "after they have given up", wait(ctx), nil)
		expect(t, "the time", time.Since(began), 500*time.Millisecond)
	})
}

// A watchedNode counts the requests of waiters. It delays each of them, and fails them with err while it is down.
type watchedNode struct {
	*node.Node
	delay    time.Duration
	err      error
	isDown   atomic.Bool
	requests atomic.Int64
}

func distantNode(t *testing.T) *watchedNode {
	return &watchedNode{Node: nodeWith(t, nil), delay: 2 * time.Millisecond}
}

func (n *watchedNode) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	n.requests.Add(1)
	time.Sleep(n.delay)
	if n.isDown.Load() {
		return wait.Answer{}, n.err
	}
	return n.Node.Acquire(ctx, w)
}

func TestALineServesMoreThanOneCallerPerRoundTrip(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		api := New(distantNode(t), Algorithm(limit.TokenBucket)).Policy("api", 10_000, time.Second)
		expect(t, "the error", api.WaitN(t.Context(), "key", 10_000), nil)
		began := time.Now()
		var all sync.WaitGroup
		for i := range 2000 {
			if i >= 100 { // the first callers come at once, and are denied
				time.Sleep(time.Millisecond)
			}
			all.Go(func() { expect(t, "the error", api.Wait(t.Context(), "key"), nil) })
		}
		all.Wait()
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the callers of 1.9 s were served in %v", took)
		}
	})
}

func TestTheLinesOfTwoReplicasBothMove(t *testing.T) {
	withLines(t, func(t *testing.T, checker front.Checker) {
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		served := make(chan int, 1000)
		for replica := range 2 {
			api := New(checker, Algorithm(limit.LeakyBucket)).Policy("api", 10, time.Second)
			for range 400 {
				all.Go(func() {
					if api.Wait(ctx, "key") == nil {
						served <- replica
					}
				})
			}
		}
		time.Sleep(40 * time.Second)
		cancel()
		all.Wait()
		var counts [2]int
		for len(served) > 0 {
			counts[<-served]++
		}
		if min(counts[0], counts[1]) < 100 {
			t.Errorf("the replicas have got %v of 400 turns", counts)
		}
	})
}

func TestWaitingJobsKeepTheSlotsBusy(t *testing.T) {
	const jobs, slots = 30, 3
	for _, length := range []time.Duration{20 * time.Millisecond, time.Second} {
		withLines(t, func(t *testing.T, checker front.Checker) {
			instances := []*Policy{New(checker).Policy("jobs", slots, AtOnce), New(checker).Policy("jobs", slots, AtOnce)}
			began := time.Now()
			var all sync.WaitGroup
			for i := range jobs {
				all.Go(func() {
					hold, err := instances[i%2].Acquire(t.Context(), "key")
					expect(t, "the error", err, nil)
					time.Sleep(length)
					hold.Settle(limit.AsHeld)
				})
			}
			all.Wait()
			took := time.Since(began)
			const rounds = jobs / slots
			longestGap := 2 * (5*time.Millisecond + length/4) // a pause of each instance
			if took < rounds*length || took > rounds*(length+longestGap) {
				t.Errorf("%d jobs of %v on %d slots took %v", jobs, length, slots, took)
			}
		})
	}
}
