package admission

import (
	"context"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestTimeInTheQueueExtendsTheWaitForOwners(t *testing.T) {
	const ms = time.Millisecond
	plain := func(ctx context.Context) context.Context { return ctx }
	within := func(d time.Duration) func(context.Context) context.Context {
		return func(ctx context.Context) context.Context { return AnswerBy(ctx, time.Now().Add(d)) }
	}
	for _, test := range []struct {
		name         string
		caller       func(context.Context) context.Context
		queued, want time.Duration
	}{
		{"no wait", plain, 0, 0},
		{"a short wait", plain, 20 * ms, 80 * ms},
		{"a long wait", plain, time.Second, 350 * ms},
		{"the longest wait", plain, 1500 * ms, 250 * ms},
		{"a gateway", FromGateway, 200 * ms, 100 * ms},
		{"a gateway's longest wait", FromGateway, 250 * ms, 50 * ms},
		{"a short timeout", within(20 * ms), 10 * ms, 2 * ms},
		{"no time left", within(time.Second), 800 * ms, 0},
	} {
		bubble.Test(t, func(t *testing.T) {
			ctx := test.caller(t.Context())
			queued := time.Now()
			time.Sleep(test.queued)
			ctx = Extend(ctx, queued, time.Now())
			if got := ExtendedWait(ctx); got != test.want {
				t.Errorf("%s: owners get %v, want %v", test.name, got, test.want)
			}
			time.Sleep(test.want + ms)
			if got := ExtendedWait(ctx); got != 0 {
				t.Errorf("%s: a second round of calls gets another %v", test.name, got)
			}
		})
	}
}

func TestTicketSaysWhenTheRequestWasQueued(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, batch, _ := fullQueue(t)
		if !batch.Queued.IsZero() {
			t.Errorf("a request that started at once was queued at %v", batch.Queued)
		}
		time.AfterFunc(100*time.Millisecond, func() { q.Leave(batch) })
		for _, timeout := range []time.Duration{20 * time.Millisecond, time.Second} { // the first request starts overdue
			queued := time.Now()
			ticket, err := q.Enter(AnswerBy(t.Context(), queued.Add(timeout)), 1)
			if err != nil || !ticket.Queued.Equal(queued) {
				t.Errorf("with a timeout of %v: got %v, %v, want %v", timeout, ticket.Queued, err, queued)
			}
		}
	})
}
