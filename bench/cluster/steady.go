// Package cluster measures how nodes with many counters start, join and write to disk.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/internal/testkit/senders"
	"github.com/ringlimit/ringlimit/limit"
)

// A checkFunc takes one token of a key.
type checkFunc func(key string) (limit.Verdict, error)

// fill checks so many keys once, so that each has a counter.
func fill(ctx context.Context, counters int, check checkFunc) error {
	checker := func(key string) (traffic.Outcome, error) {
		v, err := check(key)
		return traffic.OutcomeOf(v.Allowed, err)
	}
	tally := traffic.CheckEach(ctx, traffic.KeyRange{Count: counters}, slices.Repeat([]traffic.Checker{checker}, 64))
	if tally.Missed() > 0 {
		return fmt.Errorf("cannot make the counters: %v", tally)
	}
	return nil
}

// remembers returns an error if an owner's verdict shows that fill's check was lost.
func remembers(v limit.Verdict, err error) error {
	if err == nil && v.Source != limit.SourceFallback && v.Remaining > v.Limit-2 {
		return fmt.Errorf("a counter has forgotten that it was used before: %+v", v)
	}
	return err
}

// steadily has each caller check once a millisecond until ctx ends. It returns how long the slowest check took.
func steadily(ctx context.Context, callers, counters int, check func(key string) error) (time.Duration, error) {
	slowest := make([]time.Duration, callers)
	errs := make([]error, callers)
	senders.Run(ctx, callers, senders.Every(time.Millisecond), func(i int, isDue func() bool) {
		for at := i; errs[i] == nil && isDue(); at += 7919 {
			key := load.Name(at % counters)
			began := time.Now()
			errs[i] = check(key)
			slowest[i] = max(slowest[i], time.Since(began))
		}
	})
	return slices.Max(slowest), errors.Join(errs...)
}
