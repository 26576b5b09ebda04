package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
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

// If a caller that gives up gave its turn back, the next one would get the turn of the last in the queue.
func TestNoTwoCallersShareATurn(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := cluster(t, newMemory(), 1, rulestest.MustNew(rules.Tier("default", rules.Paced("calls", 1, time.Second, 10))))[0]
		defer stop(t, n)
		req := limit.Request{Key: "a"}
		check(t, n, req)
		impatient, giveUp := context.WithCancel(t.Context())
		gone := make(chan error)
		go func() { gone <- n.Wait(impatient, req) }()
		time.Sleep(time.Millisecond)
		last := check(t, n, req)
		giveUp()
		<-gone
		if next := check(t, n, req); next.Delay < last.Delay+time.Second {
			t.Errorf("turns in %v and %v", last.Delay, next.Delay)
		}
	})
}
