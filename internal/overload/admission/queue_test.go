package admission

import (
	"context"
	"errors"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// fullQueue returns a queue with room for two single checks, and the ticket of a batch that fills it.
// Its CPUs are busy until idle is set.
func fullQueue(t *testing.T) (q *Queue, batch Ticket, idle *atomic.Bool) {
	idle = new(atomic.Bool)
	q = &Queue{capacity: 2 * (requestWeight + 1), hasIdleCPU: idle.Load}
	batch, err := q.Enter(t.Context(), 1000)
	if err != nil {
		t.Fatal(err)
	}
	return q, batch, idle
}

// enter starts a request that never leaves. The channel gets the result of Enter.
func enter(ctx context.Context, q *Queue) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := q.Enter(ctx, 1)
		result <- err
	}()
	synctest.Wait()
	return result
}

func expect(t *testing.T, result <-chan error, want error, after time.Duration) {
	t.Helper()
	began := time.Now()
	if err := <-result; !errors.Is(err, want) || time.Since(began) != after {
		t.Errorf("got %v after %v, want %v after %v", err, time.Since(began), want, after)
	}
}

func TestBusyNodeAdmitsInOrder(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, batch, _ := fullQueue(t)
		first := enter(t.Context(), q)
		second := enter(t.Context(), q)
		third := enter(t.Context(), q)
		q.Leave(batch)
		expect(t, first, nil, 0)
		expect(t, second, nil, 0)
		expect(t, third, ErrOverloaded, maxWait)
		if got := q.Stats(); got != (Stats{Queued: 3, Rejected: 1}) {
			t.Errorf("the stats are %+v", got)
		}
	})
}

func TestChecksThatWaitForAPeerDelayNobody(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, _, idle := fullQueue(t)
		queued := enter(t.Context(), q)
		idle.Store(true)
		expect(t, queued, nil, pollInterval)
		for range 100 {
			expect(t, enter(t.Context(), q), nil, 0)
		}
	})
}

func TestForgottenRequestMakesNoRoomWhenItLeaves(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, batch, idle := fullQueue(t)
		idle.Store(true)
		enter(t.Context(), q)
		enter(t.Context(), q)
		idle.Store(false)
		q.Leave(batch)
		expect(t, enter(t.Context(), q), ErrOverloaded, maxWait)
	})
}

func TestAbandonedRequestsPassOnTheirTurn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, batch, _ := fullQueue(t)
		ctx, cancel := context.WithCancel(t.Context())
		canceled := enter(ctx, q)
		overdue := enter(AnswerBy(t.Context(), time.Now().Add(time.Millisecond)), q)
		patient := enter(AnswerBy(t.Context(), time.Now().Add(time.Minute)), q)
		cancel()
		time.Sleep(10 * time.Millisecond)
		q.Leave(batch)
		expect(t, canceled, context.Canceled, 0)
		expect(t, overdue, ErrOverloaded, 0)
		expect(t, patient, nil, 0)
	})
}

func TestRejectionComesBeforeTheCallerGivesUp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, _, _ := fullQueue(t)
		enter(t.Context(), q) // a patient request at the head must not hide the others
		expect(t, enter(FromGateway(t.Context()), q), ErrOverloaded, 250*time.Millisecond)
		expect(t, enter(FromGatewayRequest(new(http.Request)), q), ErrOverloaded, 250*time.Millisecond)
		stream := AnswerBy(t.Context(), time.Now().Add(100*time.Millisecond))
		expect(t, enter(stream, q), ErrOverloaded, 50*time.Millisecond)
		envoy, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		expect(t, enter(envoy, q), ErrOverloaded, 10*time.Millisecond)
		if !q.Busy() {
			t.Error("the queue is not busy although a request waits")
		}
		time.Sleep(maxWait)
		if q.Busy() {
			t.Error("the empty queue is busy")
		}
	})
}

func TestOnlyALastingBacklogRefusesImpatientCallers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const timeout = 20 * time.Millisecond // Envoy's default
		q, _, _ := fullQueue(t)
		call := func(want error) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			expect(t, enter(ctx, q), want, timeout/2)
		}
		for range 2 {
			for range briefBacklog/(timeout/2) - 1 {
				call(nil)
			}
			call(ErrOverloaded)
			call(ErrOverloaded)
			time.Sleep(briefBacklog)
		}
	})
}

func TestSuspendedProcessStartsNoOldRequest(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, batch, _ := fullQueue(t)
		q.polling.Store(true) // no timer fires in a suspended process
		old := enter(t.Context(), q)
		time.Sleep(maxWait * 3 / 2)
		q.Leave(batch)
		expect(t, old, ErrOverloaded, 0)
	})
}

// enqueue adds n requests that arrive at the same time. Each one leaves as soon as it is admitted.
func enqueue(ctx context.Context, q *Queue, n int) {
	for range n {
		go func() {
			if ticket, err := q.Enter(ctx, 1); err == nil {
				q.Leave(ticket)
			}
		}()
	}
	synctest.Wait()
}

func expectRejectedAfter(t *testing.T, q *Queue, d time.Duration, want uint64) {
	t.Helper()
	time.Sleep(d)
	synctest.Wait()
	if got := q.Stats().Rejected; got != want {
		t.Errorf("%d requests are rejected, want %d", got, want)
	}
}

func TestNodeCatchesUpWithPatientRequestsAfterAStall(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, batch, _ := fullQueue(t)
		enqueue(AnswerBy(t.Context(), time.Now().Add(time.Second)), q, 100)
		expectRejectedAfter(t, q, time.Second/2+9*pollInterval, 10*shedsPerPoll)
		q.Leave(batch)
		expectRejectedAfter(t, q, time.Second, 10*shedsPerPoll)
	})
}

func TestLargeBacklogIsRejectedBeforeItsCallersGiveUp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, _, _ := fullQueue(t)
		enqueue(FromGateway(t.Context()), q, 100)
		enqueue(t.Context(), q, 1100)
		expectRejectedAfter(t, q, gatewayTimeout/2, 100)
		expectRejectedAfter(t, q, maxWait*3/2-gatewayTimeout/2, 1200)
	})
}

func TestFullQueueRejectsAtOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, _, _ := fullQueue(t)
		for range maxWaiting {
			q.admitOrEnqueue(t.Context(), 1)
		}
		expect(t, enter(t.Context(), q), ErrOverloaded, 0)
	})
}

func TestSchedulerTellsBusyFromIdle(t *testing.T) {
	s := NewScheduler()
	var stop atomic.Bool
	var spinning sync.WaitGroup
	for range 4 * runtime.GOMAXPROCS(0) {
		spinning.Go(func() {
			for !stop.Load() {
				runtime.Gosched()
			}
		})
	}
	idle := 0
	for range 100 { // a sample can miss goroutines that are moving between CPUs
		if s.hasIdleCPU() {
			idle++
		}
		runtime.Gosched()
	}
	if idle > 50 {
		t.Error("a CPU is idle although goroutines wait for one")
	}
	stop.Store(true)
	spinning.Wait()
	for began := time.Now(); !s.hasIdleCPU(); runtime.Gosched() {
		if time.Since(began) > time.Minute {
			t.Fatal("no CPU is idle although nothing runs")
		}
	}
}

func BenchmarkEnterAndLeave(b *testing.B) {
	q := New()
	ctx := b.Context()
	for b.Loop() {
		ticket, _ := q.Enter(ctx, 1)
		q.Leave(ticket)
	}
}
