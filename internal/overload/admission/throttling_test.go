package admission

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// delayNextPoll makes the next poll seem late, and waits for it. In virtual time, no timer is really late.
func delayNextPoll(q *Queue, delay time.Duration) {
	q.mu.Lock()
	q.nextPoll = q.nextPoll.Add(-delay)
	q.mu.Unlock()
	time.Sleep(pollInterval)
	synctest.Wait()
}

func TestThrottledNodeIgnoresAnIdleCPUForAWhile(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name   string
		delays []time.Duration
		want   time.Duration
	}{
		{"ordinary jitter", []time.Duration{4 * ms, 4 * ms}, pollInterval},
		{"throttled once", []time.Duration{10 * ms}, 40 * ms},
		{"throttled twice", []time.Duration{10 * ms, 10 * ms}, 80*ms - pollInterval},
		{"suspended", []time.Duration{time.Minute}, 100 * ms},
		{"throttled again and again", slices.Repeat([]time.Duration{50 * ms}, 10), MaxExtendedWait},
	} {
		t.Run(test.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				q, _, idle := fullQueue(t)
				queued := enter(t.Context(), q)
				for _, delay := range test.delays {
					delayNextPoll(q, delay)
				}
				idle.Store(true)
				expect(t, queued, nil, test.want)
			})
		})
	}
}
