package limiter

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// recentAnswers is how many requests the estimate of an answer's time rests on.
const recentAnswers = 16

// answerTimes estimates how long a provider needs for an answer. The zero value estimates no time at all.
type answerTimes struct {
	mu     sync.Mutex
	recent []time.Duration // the oldest first
	needed time.Duration
}

// add records how long a request has taken.
func (ts *answerTimes) add(took time.Duration, hasTimedOut bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if hasTimedOut { // it would have needed more, and a request that had little time says nothing about the others
		took = max(took, ts.needed)
	}
	if len(ts.recent) == recentAnswers {
		ts.recent = slices.Delete(ts.recent, 0, 1)
	}
	ts.recent = append(ts.recent, took)

	// Under a backlog, each request is sent at the last moment, so the estimate has to cover most answers. The slowest are left
	// out, because one of them would make requests fail that have enough time.
	sorted := slices.Sorted(slices.Values(ts.recent))
	usual := sorted[len(sorted)*3/4]
	ts.needed = min(usual+usual/4, limit.MaxWindow) // timeouts raise it again and again
}

// maxWait returns the MaxWait of a request's waiter.
func (ts *answerTimes) maxWait(ctx context.Context, now time.Time) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if spare := deadline.Sub(now) - ts.needed; spare > 0 {
		return spare
	}
	return -1 // a request that need not wait is still sent, and corrects the estimate
}
