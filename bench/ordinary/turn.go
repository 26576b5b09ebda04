package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringlimit/ringlimit/bench/load"
)

// leadIn is the load that precedes the measured slice of a turn. Servers put off some work, such as
// replication. What they put off in the lead-in makes up for what they put off at the end of the slice.
const leadIn = 250 * time.Millisecond

// A turn is the load that one side gets in one round.
type turn struct {
	keys      keyRange
	seed      uint64 // chooses the keys and the times of arrival
	rate      int    // checks per second; 0 means as many as the callers can make
	slice     time.Duration
	maxChecks int64 // ends the turn early
	evenly    bool  // every key gets a check before any key gets another
}

type keyRange struct{ first, count int }

// key returns the key of the turn's nth check.
func (t turn) key(n int64) string {
	if t.evenly {
		const stride = 7919 // a prime, so that the steps reach every key
		return load.Name(t.keys.first + int(n*stride%int64(t.keys.count)))
	}
	var random rand.PCG
	random.Seed(t.seed, uint64(n))
	return load.Name(t.keys.first + int(random.Uint64()%uint64(t.keys.count)))
}

// A sample is what was measured in the slice of a turn.
type sample struct {
	usage
	took     time.Duration
	checks   int
	p50, p99 time.Duration
}

// run has one caller for each checker. The tally includes the lead-in.
func (t turn) run(ctx context.Context, checkers []checker, read func() (usage, error)) (sample, tally, error) {
	running, stop := context.WithCancel(ctx)
	defer stop()
	var wg sync.WaitGroup
	awaitArrival := func() bool { return running.Err() == nil }
	if t.rate > 0 {
		due := make(chan bool)
		wg.Go(func() { t.pace(running, due) })
		awaitArrival = func() bool { return <-due }
	}

	var started atomic.Int64
	var measuring atomic.Bool
	tallies := make([]tally, len(checkers))
	latencies := make([][]time.Duration, len(checkers))
	for i, check := range checkers {
		wg.Go(func() {
			for awaitArrival() {
				n := started.Add(1)
				if n > t.maxChecks {
					stop()
					return
				}
				key := t.key(n)
				began := time.Now()
				tallies[i].count(check(key))
				if measuring.Load() {
					latencies[i] = append(latencies[i], time.Since(began))
				}
			}
		})
	}

	pause(running, leadIn)
	s, err := observe(read, func() {
		measuring.Store(true)
		pause(running, t.slice)
		measuring.Store(false)
	})
	stop()
	wg.Wait()
	if err := errors.Join(err, ctx.Err()); err != nil {
		return s, tally{}, err
	}
	sorted := slices.Concat(latencies...)
	if len(sorted) == 0 {
		return s, tally{}, errors.New("no check ended within the slice; " + sum(tallies).String())
	}
	slices.Sort(sorted)
	s.checks = len(sorted)
	s.p50 = sorted[len(sorted)/2]
	s.p99 = sorted[len(sorted)*99/100]
	return s, sum(tallies), nil
}

// observe returns what the processes use while wait runs.
func observe(read func() (usage, error), wait func()) (sample, error) {
	before, err := read()
	if err != nil {
		return sample{}, err
	}
	began := time.Now()
	wait()
	took := time.Since(began)
	after, err := read()
	return sample{usage: after.minus(before), took: took}, err
}

// pace sends on due at random times, as independent users would arrive. It closes due when ctx ends.
func (t turn) pace(ctx context.Context, due chan<- bool) {
	defer close(due)
	random := rand.New(rand.NewPCG(t.seed, 0))
	next := time.Now()
	for {
		if now := time.Now(); now.Sub(next) > 5*time.Millisecond {
			next = now // a burst after a stall would be batched, and look cheap
		}
		next = next.Add(time.Duration(random.ExpFloat64() * float64(time.Second) / float64(t.rate)))
		sleepPrecisely(time.Until(next))
		select {
		case due <- true:
		case <-ctx.Done():
			return
		}
	}
}

// sleepPrecisely blocks the thread. Go's timers would round up to a millisecond, and so bunch the checks.
func sleepPrecisely(d time.Duration) {
	timeout := unix.NsecToTimeval(max(0, d.Nanoseconds()))
	_, _ = unix.Select(0, nil, nil, nil, &timeout) // a signal only makes one check early
}

// checkEach checks every key once, as fast as the checkers can. It gives up if they get no answers.
func checkEach(ctx context.Context, keys keyRange, checkers []checker) tally {
	const maxFailures = 10 // of one caller; each may take as long as callTimeout
	var started atomic.Int64
	var wg sync.WaitGroup
	tallies := make([]tally, len(checkers))
	for i, check := range checkers {
		wg.Go(func() {
			for ctx.Err() == nil && tallies[i].failed < maxFailures {
				n := int(started.Add(1)) - 1
				if n >= keys.count {
					return
				}
				tallies[i].count(check(load.Name(keys.first + n)))
			}
		})
	}
	wg.Wait()
	all := sum(tallies)
	all.failed += int64(keys.count) - all.total() // the keys that were given up
	return all
}

func sum(tallies []tally) (all tally) {
	for _, t := range tallies {
		all.add(t)
	}
	return all
}
