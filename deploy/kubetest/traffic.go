package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/senders"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// Each key is checked once a second.
const (
	keys           = 200
	limit          = 5 // per key and day, as in the rule files in testdata
	workers        = 10
	pause          = time.Second * workers / keys
	requestTimeout = time.Second
	envoyTimeout   = 20 * time.Millisecond // the default, after which Envoy allows the request
)

type answer struct {
	allowed  bool
	fallback bool // on_failure answered; Envoy's protocol does not say so
	took     time.Duration
}

// A checker sends one request. A dialer returns a checker with a connection of its own.
type (
	checker func(ctx context.Context, key string) (answer, error)
	dialer  func(ctx context.Context, address string) (checker, error)
)

// A service is the Service that gets a story's traffic.
type service struct {
	name, port string
	dial       dialer
}

type counts struct {
	requests      int
	extra         int // allowed although the key had used up its limit
	extraFallback int // those of the extra requests that on_failure allowed
	failed        int // an error, or no answer in time
	slow          int // answered after envoyTimeout
	lastFailure   error
}

func (c counts) String() string {
	text := fmt.Sprintf("%d requests, %d extra (%d marked as fallback), %d failed", c.requests, c.extra, c.extraFallback, c.failed)
	if c.lastFailure != nil {
		text += fmt.Sprintf(" (the last: %v)", c.lastFailure)
	}
	return text
}

// traffic checks all keys over and over, and counts the answers.
type traffic struct {
	mu      sync.Mutex
	counts  counts
	started bool      // a request has been answered; before that there is no service that could fail
	used    [keys]int // allowed requests
	denials [keys]int // consecutive denials that did not come from on_failure
	probe   checker
	probes  int
}

// run sends requests from the moment that the Service exists until ctx ends.
func (t *traffic) run(ctx context.Context, ns *namespace, s service) {
	checkers := make([]checker, workers+1) // the last is for probes
	err := await(ctx, func() error {
		address, err := ns.addressOf(ctx, s)
		for i := 0; i < len(checkers) && err == nil; i++ {
			checkers[i], err = s.dial(ctx, address)
		}
		return err
	})
	if err != nil {
		return // settle reports that nothing was answered
	}
	t.mu.Lock()
	t.probe = checkers[workers]
	t.mu.Unlock()
	senders.Run(ctx, workers, senders.Every(pause), func(worker int, isDue func() bool) {
		for key := worker; isDue(); key = (key + workers) % keys {
			began := time.Now()
			a, err := checkers[worker](ctx, fmt.Sprint("key-", key))
			a.took = time.Since(began)
			t.record(key, a, err)
		}
	})
}

func (t *traffic) record(key int, a answer, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.started = t.started || err == nil
	if !t.started {
		return
	}
	t.counts.requests++
	if err == nil && a.took > envoyTimeout {
		t.counts.slow++
	}
	switch {
	case err != nil:
		t.counts.failed++
		t.counts.lastFailure = err
	case a.allowed:
		t.denials[key] = 0
		t.used[key]++
		if t.used[key] > limit {
			t.counts.extra++
			if a.fallback {
				t.counts.extraFallback++
			}
		}
	case !a.fallback:
		t.denials[key]++
	}
}

// settle waits until every key has been denied twice in a row, so that lost counters count against the event that
// lost them. It then requires that a new key is allowed: a service that denies everything must not pass.
func (t *traffic) settle(ctx context.Context) error {
	t.mu.Lock()
	clear(t.denials[:])
	t.mu.Unlock()
	if err := await(ctx, t.markUsedUp); err != nil {
		return err
	}
	return await(ctx, func() error {
		t.probes++
		a, err := t.probe(ctx, fmt.Sprint("new-", t.probes))
		if err == nil && !a.allowed {
			return fmt.Errorf("the unused key new-%d is denied", t.probes)
		}
		return err
	})
}

// markUsedUp fails until all keys are denied. A request that failed may have been counted, so a key can be used up
// before the traffic has seen all of its limit allowed.
func (t *traffic) markUsedUp() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, denials := range t.denials {
		if denials < 2 {
			return fmt.Errorf("key-%d is not denied", key)
		}
	}
	for key := range t.used {
		t.used[key] = max(t.used[key], limit)
	}
	return nil
}

// takeCounts returns the counts since the previous call.
func (t *traffic) takeCounts() counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	taken := t.counts
	t.counts = counts{}
	return taken
}

// await repeats try until it succeeds. When ctx ends, it returns the last error from before that.
func await(ctx context.Context, try func() error) error {
	err := try()
	for err != nil {
		if timing.Sleep(ctx, 500*time.Millisecond) != nil {
			return fmt.Errorf("gave up waiting: %w", err)
		}
		next := try()
		if next == nil || ctx.Err() == nil {
			err = next
		}
	}
	return nil
}
