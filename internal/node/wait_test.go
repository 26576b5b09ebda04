package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// More callers than the queue or the bucket holds, at all nodes: all pass, and none before its time.
func TestWaitKeepsTheRate(t *testing.T) {
	t.Parallel()
	for _, rule := range []rules.Rule{rules.Paced("calls", 10, time.Second, 5), rules.Per("calls", 1, 100*time.Millisecond)} {
		bubble.Test(t, func(t *testing.T) {
			nodes := cluster(t, newMemory(), 3, rulestest.MustNew(rules.Tier("default", rule)))
			defer stop(t, nodes...)
			passed, began := make([]time.Duration, 30), time.Now()
			var callers sync.WaitGroup
			for i := range passed {
				callers.Go(func() {
					if err := nodes[i%3].Wait(t.Context(), limit.Request{Key: "stripe"}); err != nil {
						t.Error(err)
					}
					passed[i] = time.Since(began)
				})
			}
			callers.Wait()
			slices.Sort(passed)
			for i, at := range passed {
				if at < time.Duration(i)*100*time.Millisecond {
					t.Errorf("%v: call %d after %v", rule.Algorithm, i, at)
				}
			}
		})
	}
}

func TestWaitEnds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		set := rulestest.MustNew(rules.Tier("default", rules.PerHour("calls", 1)), rules.Tier("queue", rules.Paced("calls", 1, time.Hour, 5)))
		n := cluster(t, newMemory(), 1, set)[0]
		req, queued := limit.Request{Key: "a"}, limit.Request{Key: "a", Tier: "queue"}
		check(t, n, req)
		check(t, n, queued)
		soon, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		if denied, ok := errors.AsType[*limit.DeniedError](n.Wait(soon, req)); !ok || denied.Verdict.RetryAfter < time.Minute {
			t.Errorf("admitted after the deadline: %v", denied)
		}
		if err := n.Wait(soon, queued); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > time.Second {
			t.Errorf("a turn after the deadline: %v after %v", err, time.Since(began))
		}
		if v := check(t, n, queued); v.Delay > time.Hour {
			t.Errorf("a turn was taken: the next is in %v", v.Delay)
		}
		<-soon.Done()
		if err := n.Wait(soon, limit.Request{Key: "b"}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("after the deadline: %v", err)
		}

		left := make(chan error, 1)
		go func() { left <- n.Wait(t.Context(), req) }()
		time.Sleep(time.Second)
		stop(t, n)
		if len(left) == 0 || !errors.Is(<-left, forward.ErrLeft) {
			t.Error("a caller waits on at a node that has left")
		}
	})
}

// modelCall is a waiter for one of two slots, and for 10 of 200 tokens in 5 seconds.
func modelCall() wait.Waiter {
	return wait.Waiter{Holds: true, Checks: []limit.Request{
		{Key: "model", Limit: &limit.CallerLimit{Name: "slots", Algorithm: limit.Concurrency, Limit: 2}},
		{Key: "model", Limit: &limit.CallerLimit{Name: "tokens", Limit: 200, Window: 5 * time.Second, Estimate: 10}},
	}}
}

// Whichever node owns the counters, a freed slot goes to the next waiter at once, and a pause stops all nodes.
func TestWaitersAreWokenInOrderAndPaused(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, nil)
		defer stop(t, nodes...)
		const job, pause = 330 * time.Millisecond, 2500 * time.Millisecond
		began := time.Now()
		if err := nodes[0].Pause(t.Context(), modelCall().Checks, pause); err != nil {
			t.Fatal(err)
		}
		var callers sync.WaitGroup
		for i := range 8 {
			callers.Go(func() {
				loop := wait.Loop{Acquirer: nodes[i%3]}
				answer, err := loop.Wait(t.Context(), modelCall())
				late := time.Since(began) - pause - time.Duration(i/2)*job
				if err != nil || late < 0 || late > 30*time.Millisecond {
					t.Errorf("waiter %d starts %v late: %v", i, late, err)
				}
				time.Sleep(job)
				answer.Hold.Settle(10)
			})
			time.Sleep(20 * time.Millisecond)
		}
		callers.Wait()
	})
}

// balancer sends each request of a waiter to the next of the nodes, which may be leaving.
type balancer struct {
	wait.Acquirer
	nodes [3]atomic.Pointer[Node]
	next  atomic.Int64
}

// Acquire keeps a hold at the node, as a server does, and gives the caller a hold that is settled by its id.
func (b *balancer) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	n := b.pick()
	answer, err := n.Acquire(ctx, w)
	if answer.Hold != nil {
		answer.Hold = new(limit.NewHold(keptHold{b, n.Keep(answer.Hold, time.Minute)}))
	}
	return answer, err
}

func (b *balancer) pick() *Node { return b.nodes[b.next.Add(1)%3].Load() }

type keptHold struct {
	*balancer
	id string
}

func (h keptHold) Settle(cost int64) {
	for try := 0; try < 100 && h.pick().Settle(context.Background(), h.id, cost) != nil; try++ {
		time.Sleep(50 * time.Millisecond)
	}
}

func TestWaitersSurviveARollingRestart(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, nil)
		b := new(balancer)
		for i, n := range nodes {
			b.nodes[i].Store(n)
		}
		var running, served atomic.Int64
		var callers sync.WaitGroup
		const waiters = 24
		for range waiters {
			callers.Go(func() {
				loop := wait.Loop{Acquirer: b, SitsOut: func(err error) bool { return errors.Is(err, forward.ErrLeft) }}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				answer, err := loop.Wait(ctx, modelCall())
				if err != nil || !answer.Verdict.Allowed {
					t.Errorf("a waiter is dropped: %+v, %v", answer.Verdict, err)
					return
				}
				if now := running.Add(1); now > 2 {
					t.Errorf("%d jobs run on 2 slots", now)
				}
				served.Add(1)
				time.Sleep(time.Second)
				running.Add(-1)
				answer.Hold.Settle(10)
			})
		}
		for i := range nodes {
			time.Sleep(700 * time.Millisecond)
			if err := nodes[i].Leave(t.Context()); err != nil {
				t.Error(err)
			}
			cfg := m.config(t, i, nil)
			cfg.Join = []string{nodes[(i+1)%3].GossipAddr()}
			nodes[i] = start(t, cfg)
			settle(t, nodes...)
			b.nodes[i].Store(nodes[i])
		}
		if served.Load() == waiters {
			t.Error("nobody has waited until the last restart")
		}
		callers.Wait()
		stop(t, nodes...)
	})
}
