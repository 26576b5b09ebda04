package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
)

const (
	checksPerSecond = 2 // for each instance
	keys            = 2000

	// No key reaches this limit, and a log forgets nothing within its window. So each counter must equal its key's checks.
	limitName   = "restart"
	limitNumber = 1000
	limitWindow = time.Hour
)

func declarePolicy(rl *limiter.Limiter) *limiter.Policy {
	return rl.Policy(limitName, limitNumber, limitWindow, limiter.Algorithm(limit.SlidingWindowLog))
}

func keyName(key int) string { return fmt.Sprint("client-", key) }

// A tally has the results of all instances' checks.
type tally struct {
	mu                        sync.Mutex
	sent, failed, byOnFailure int
	firstError                error
	slowest                   time.Duration
	allowed                   [keys]int64 // by owners

	lost, tooHigh int // counters
}

// send makes checks through one instance whenever one is due.
func (t *tally) send(ctx context.Context, rl *limiter.Limiter, isDue func() bool) {
	policy := declarePolicy(rl)
	for isDue() {
		key, began := rand.N(keys), time.Now()
		v, err := policy.Allow(ctx, keyName(key))
		t.add(key, &v, err, time.Since(began))
	}
}

func (t *tally) add(key int, v *limit.Verdict, err error, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sent++
	t.slowest = max(t.slowest, took)
	switch {
	case err != nil:
		t.failed++
		t.firstError = cmp.Or(t.firstError, err)
	case !verdicts.ByOwner(v.Source):
		t.byOnFailure++
	case v.Allowed:
		t.allowed[key]++
	}
}

// compareCounters compares each counter with the checks that owners have allowed. Call it after the last check.
func (t *tally) compareCounters(ctx context.Context, rl *limiter.Limiter) error {
	policy := declarePolicy(rl)
	for key, allowed := range t.allowed {
		v, err := policy.Peek(ctx, keyName(key))
		switch used := limitNumber - v.Remaining; {
		case err != nil:
			return fmt.Errorf("reading a counter: %w", err)
		case !verdicts.ByOwner(v.Source):
			return fmt.Errorf("reading a counter: the answer is from %v", v.Source)
		case used < allowed:
			t.lost++
		case used > allowed:
			t.tooHigh++
		}
	}
	return nil
}

func (t *tally) isFlawless() bool { return t.failed+t.byOnFailure+t.lost+t.tooHigh == 0 }

func (t *tally) print() {
	fmt.Printf("  checks: %d, of which the slowest took %v\n", t.sent, t.slowest.Round(time.Millisecond))
	fmt.Printf("  failed checks: %d\n", t.failed)
	if t.firstError != nil {
		fmt.Printf("  the first error: %v\n", t.firstError)
	}
	fmt.Printf("  checks decided by on_failure: %d\n", t.byOnFailure)
	fmt.Printf("  counters that have lost usage: %d of %d\n", t.lost, keys)
	fmt.Printf("  counters above what owners have allowed: %d\n", t.tooHigh)
}
