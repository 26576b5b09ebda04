// Package traffic sends the load of the benchmarks, and records its outcomes, its latency and its cost.
package traffic

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringlimit/ringlimit/internal/testkit/senders"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// LeadIn is the load that precedes the measured slice of a turn. Servers put off some work, such as
// replication. What they put off in the lead-in makes up for what they put off at the end of the slice.
const LeadIn = 250 * time.Millisecond

// A Turn is the load that one side gets in one round.
type Turn struct {
	Keys      KeyRange
	Seed      uint64 // chooses the keys and the times of arrival
	Rate      int    // checks per second; 0 means as many as the callers can make
	Slice     time.Duration
	MaxChecks int64 // ends the turn early; 0 means no limit
	Evenly    bool  // every key gets a check before any key gets another
	Bursts    bool  // a key gets five checks in quick succession
}

// A KeyRange has the numbers of consecutive keys. See [KeyName].
type KeyRange struct{ First, Count int }

// KeyName returns the key with a number.
func KeyName(number int) string { return fmt.Sprintf("customer-%08d", number) }

// Key returns the key of the turn's nth check.
func (t Turn) Key(n int64) string {
	if t.Evenly {
		const stride = 7919 // a prime, so that the steps reach every key
		return KeyName(t.Keys.First + int(n*stride%int64(t.Keys.Count)))
	}
	if t.Bursts {
		const length, overlapping = 5, 4
		group := n / (length * overlapping)
		n = group*overlapping + n%overlapping
	}
	var random rand.PCG
	random.Seed(t.Seed, uint64(n))
	return KeyName(t.Keys.First + int(random.Uint64()%uint64(t.Keys.Count)))
}

// Run has one caller for each checker. The tally includes the lead-in.
func (t Turn) Run(ctx context.Context, checkers []Checker, read func() (Usage, error)) (Sample, Tally, error) {
	running, stop := context.WithCancel(ctx)
	defer stop()
	var wg sync.WaitGroup
	pace := senders.BackToBack
	if t.Rate > 0 {
		due := make(chan bool)
		wg.Go(func() { t.pace(running, due) })
		pace = func(context.Context) func() bool {
			return func() bool { return <-due }
		}
	}

	var started atomic.Int64
	var measuring atomic.Bool
	tallies := make([]Tally, len(checkers))
	latencies := make([][]time.Duration, len(checkers))
	wg.Go(func() {
		senders.Run(running, len(checkers), pace, func(i int, isDue func() bool) {
			check := checkers[i]
			var tally Tally
			for isDue() {
				n := started.Add(1)
				if t.MaxChecks > 0 && n > t.MaxChecks {
					stop()
					break
				}
				key := t.Key(n)
				began := time.Now()
				tally.Count(check(key))
				if measuring.Load() {
					latencies[i] = append(latencies[i], time.Since(began))
				}
			}
			tallies[i] = tally
		})
	})

	_ = timing.Sleep(running, LeadIn)
	s, err := Observe(read, func() {
		measuring.Store(true)
		_ = timing.Sleep(running, t.Slice)
		measuring.Store(false)
	})
	stop()
	wg.Wait()
	if err := errors.Join(err, ctx.Err()); err != nil {
		return s, Tally{}, err
	}
	sorted := slices.Concat(latencies...)
	if len(sorted) == 0 {
		return s, Tally{}, errors.New("no check ended within the slice; " + sum(tallies).String())
	}
	slices.Sort(sorted)
	s.Checks = len(sorted)
	s.P50 = sorted[len(sorted)/2]
	s.P99 = sorted[len(sorted)*99/100]
	return s, sum(tallies), nil
}

// pace sends on due at random times, as independent users would arrive. It closes due when ctx ends.
func (t Turn) pace(ctx context.Context, due chan<- bool) {
	defer close(due)
	random := rand.New(rand.NewPCG(t.Seed, 0))
	next := time.Now()
	for {
		if now := time.Now(); now.Sub(next) > 5*time.Millisecond {
			next = now // a burst after a stall would be batched, and look cheap
		}
		next = next.Add(time.Duration(random.ExpFloat64() * float64(time.Second) / float64(t.Rate)))
		SleepPrecisely(time.Until(next))
		select {
		case due <- true:
		case <-ctx.Done():
			return
		}
	}
}

// Staggered is like [senders.Every], but each sender starts at a random time, so that they do not all send at once.
func Staggered(interval time.Duration) senders.Pace {
	return func(ctx context.Context) func() bool {
		if err := timing.Sleep(ctx, rand.N(interval)); err != nil {
			return func() bool { return false }
		}
		return senders.Every(interval)(ctx)
	}
}

// SleepPrecisely blocks the thread. Go's timers would round up to a millisecond, and so bunch the checks.
func SleepPrecisely(d time.Duration) {
	timeout := unix.NsecToTimeval(max(0, d.Nanoseconds()))
	_, _ = unix.Select(0, nil, nil, nil, &timeout) // a signal only makes one check early
}

// CheckEach checks every key once, as fast as the checkers can. It gives up if they get no answers.
func CheckEach(ctx context.Context, keys KeyRange, checkers []Checker) Tally {
	const maxFailures = 10 // of one caller; each may take as long as CallTimeout
	var started atomic.Int64
	tallies := make([]Tally, len(checkers))
	senders.Run(ctx, len(checkers), senders.BackToBack, func(i int, isDue func() bool) {
		for isDue() && tallies[i].Failed < maxFailures {
			n := int(started.Add(1)) - 1
			if n >= keys.Count {
				return
			}
			tallies[i].Count(checkers[i](KeyName(keys.First + n)))
		}
	})
	all := sum(tallies)
	all.Failed += int64(keys.Count) - all.Total() // the keys that were given up
	return all
}

func sum(tallies []Tally) (all Tally) {
	for _, t := range tallies {
		all.Add(t)
	}
	return all
}
