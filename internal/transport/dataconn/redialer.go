package dataconn

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	MaxPause = time.Second           // between attempts
	Spacing  = 20 * time.Millisecond // at least, of attempts after streams that broke
)

// After freeReasons different reasons without an answer, a Redialer logs at most one line per reasonEvery.
// A reason may differ each time, for example by the local port.
const (
	freeReasons = 4
	reasonEvery = time.Minute
)

// Redialer keeps a stream open: when it ends, another one is made.
type Redialer struct {
	// Spread makes pauses differ: many callers may lose the other side at the same time.
	Spread bool
	// Expected, if not nil, reports whether the other side is known to be shutting down. A failure is then no reason
	// for a warning.
	Expected func() bool
	Log      *slog.Logger

	to         string // what the log calls the other side
	firstPause time.Duration
	hurry      chan struct{} // capacity 1
	told       []string      // the latest reasons that were logged since the last answer
	toldAt     time.Time
}

// NewRedialer makes one that waits so long after the first attempt that fails, and up to a
// second later. The log calls the other side by the name to.
func NewRedialer(to string, firstPause time.Duration, log *slog.Logger) *Redialer {
	return &Redialer{Log: log, to: to, firstPause: firstPause, hurry: make(chan struct{}, 1)}
}

// ErrGoaway is how a stream has ended whose other side has asked for it.
var ErrGoaway = errors.New("the other side is shutting down")

// Run makes attempt after attempt until ctx ends, or ended says no. An attempt opens a stream
// and serves it to its end; it says whether the stream stood, and why it ended.
//
// A stream that stood and broke is made anew at once, so that a process that is no more is
// noticed at once; but no two such attempts begin within Spacing, for the other side may take
// a stream and break it, again and again. After a goaway or a failed attempt there is a pause,
// which grows. The pauses are ours and not gRPC's: to cut those short means ClientConn's
// ResetConnectBackoff, which can crash the process (grpc-go#9155).
func (r *Redialer) Run(ctx context.Context, attempt func(context.Context) (stood bool, err error), ended func(atOnce bool, err error) (again bool)) {
	for between := r.firstPause; ; {
		began := time.Now()
		stood, err := attempt(ctx)
		if ctx.Err() != nil {
			return
		}
		atOnce := stood && err != ErrGoaway
		if !ended(atOnce, err) {
			return
		}
		r.tell(time.Now(), err)
		if stood {
			between = r.firstPause
		}
		if atOnce {
			pause(ctx, Spacing-time.Since(began), nil)
			continue
		}
		wait := between
		if r.Spread {
			wait = between/2 + rand.N(between/2)
		}
		pause(ctx, min(wait, r.firstPause), nil) // each call may hurry
		pause(ctx, wait-r.firstPause, r.hurry)
		between = min(2*between, MaxPause)
	}
}

// Hurry cuts a pause short: the other side is known to be there.
func (r *Redialer) Hurry() { timing.Signal(r.hurry) }

// Heard is for an attempt that has had an answer: if the same goes wrong after that, it is
// logged anew.
func (r *Redialer) Heard() { r.told = nil }

// tell logs why an attempt ended, unless the log has that reason already. A goaway is no fault.
func (r *Redialer) tell(now time.Time, err error) {
	if err == ErrGoaway || r.Expected != nil && r.Expected() {
		r.told = nil
		r.Log.Debug(r.to + " is shutting down")
		return
	}
	reason := err.Error()
	if slices.Contains(r.told, reason) {
		return
	}
	if len(r.told) == freeReasons {
		if now.Sub(r.toldAt) < reasonEvery {
			return
		}
		r.told = r.told[1:]
	}
	r.told = append(r.told, reason)
	r.toldAt = now
	r.Log.Warn("no stream to "+r.to, "error", err)
}

// pause waits for d, or until cut receives, or ctx ends.
func pause(ctx context.Context, d time.Duration, cut <-chan struct{}) {
	if d <= 0 {
		return
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-cut:
	case <-ctx.Done():
	}
}
