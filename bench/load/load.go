package load

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Ask takes one unit of a key. One caller uses it.
type Ask func(ctx context.Context, key string) (allowed bool, err error)

// places is the part of the sequence of keys over which the callers' starts are spread.
const places = 1 << 20

// Spec is one piece of load.
type Spec struct {
	Callers int
	Keys    *Keys
	Warm    time.Duration // is not measured
	Slice   time.Duration // is
	// Every so many questions of a caller one is timed: to read the clock twice
	// takes longer than the fastest limiters do.
	Timed int
	// Refused says that every check has to be refused, not admitted.
	Refused bool
}

// Outcome is what was answered within the slice.
type Outcome struct {
	Checks int64
	Took   time.Duration
	Waits  *hdrhistogram.Histogram // in nanoseconds
}

// Run puts the load on, and calls mark where the slice begins and where it ends.
// An error of one question, or one wrong verdict at any time, fails it as a whole:
// a limiter that does not answer is fast.
func Run(ctx context.Context, s Spec, ask func(caller int) Ask, mark func()) (Outcome, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	callers := make([]*caller, s.Callers)
	var phase atomic.Int32
	var all sync.WaitGroup
	for i := range callers {
		callers[i] = &caller{spec: &s, ask: ask(i), phase: &phase, place: i * (places / s.Callers)}
		all.Go(func() {
			ctx, done := context.WithCancel(ctx) // as a request has: a common one would be a common lock
			defer done()
			if err := callers[i].run(ctx); err != nil {
				cancel(err)
			}
		})
	}
	pause(ctx, s.Warm)
	mark()
	began := time.Now()
	phase.Store(measuring)
	pause(ctx, s.Slice)
	phase.Store(over)
	took := time.Since(began)
	mark()
	all.Wait()
	if err := context.Cause(ctx); err != nil {
		return Outcome{}, err
	}
	return sum(callers, took), nil
}

const (
	warming int32 = iota
	measuring
	over
)

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// newHistogram reaches from 1 ns to a minute, to 1 %.
func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, int64(time.Minute), 2) }

// caller asks, waits for the answer, and asks again.
type caller struct {
	spec   *Spec
	ask    Ask
	phase  *atomic.Int32
	place  int // in the sequence of keys
	checks int64
	// waits is those of timed questions, in nanoseconds. A histogram for each caller would
	// take the room in the processor's caches that limiters need.
	waits []int64
}

func (c *caller) run(ctx context.Context) error {
	var began time.Time
	for i := 0; c.phase.Load() != over; i++ {
		key := c.spec.Keys.at(c.place + i)
		timed := i%c.spec.Timed == 0
		if timed {
			began = time.Now()
		}
		allowed, err := c.ask(ctx, key)
		if err != nil {
			return err
		}
		if allowed == c.spec.Refused {
			return fmt.Errorf("a check got the wrong verdict: allowed is %t", allowed)
		}
		if c.phase.Load() != measuring {
			continue
		}
		c.checks++
		if timed {
			c.waits = append(c.waits, int64(time.Since(began)))
		}
	}
	return nil
}

func sum(callers []*caller, took time.Duration) Outcome {
	o := Outcome{Took: took, Waits: newHistogram()}
	for _, c := range callers {
		o.Checks += c.checks
		for _, wait := range c.waits {
			_ = o.Waits.RecordValue(wait) // over a minute there is no slice left
		}
	}
	return o
}
