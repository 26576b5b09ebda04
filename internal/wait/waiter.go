package wait

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

const (
	// LongestOpen is how long a node may keep an open request before it answers.
	LongestOpen = 2 * time.Second
	// LongestPause is the longest time for which an [Acquirer] pauses a limit.
	LongestPause = time.Hour
)

// An Acquirer serves waiters in one order, across all processes.
type Acquirer interface {
	// Acquire answers one request of a waiter. If ctx ends first, the waiter loses its claims.
	Acquire(ctx context.Context, w Waiter) (Answer, error)
	// Pause keeps all waiters from the limits and keys of the checks, for the time d.
	Pause(ctx context.Context, checks []limit.Request, d time.Duration) error
}

// A Waiter wants all its checks to be allowed at once, or none.
type Waiter struct {
	Checks []limit.Request
	// Cost is for the checks that have no Cost. It goes to the limits with an estimate, or else to the only limit that
	// is not a concurrency limit. Zero means 1, or for a hold each limit's estimate. It may be free.Cost.
	Cost       int64
	Holds      bool          // slots and the cost are held until they are settled
	SplitsHold bool          // the slots get a hold of their own
	Priority   int           // each level moves the waiter ahead by 30 seconds
	MaxWait    time.Duration // zero means no deadline, and a negative value no waiting
	FallsBack  bool          // on_failure decides if an owner does not answer
	IsOpen     bool          // the node may keep the request for LongestOpen
	Ticket     string        // from the previous answer
}

// An Answer allows a waiter, or tells it to give up, or to ask again.
type Answer struct {
	Verdict limit.Verdict
	Hold    *limit.Hold // nil unless the waiter is allowed and holds something
	Slots   *limit.Hold // with SplitsHold, the slots, which Hold then lacks
	IsFinal bool        // waiting cannot help
	Ticket  string      // keeps the waiter's place
	Width   int         // how many callers of the waiter's queue may ask at once
	RetryIn time.Duration
	Pace    Pace
}

// A Pace says that n more units need at least (n - Burst) times Unit. The zero Pace says nothing.
type Pace struct {
	Unit      time.Duration
	Burst     int64
	IsPerCall bool // each call is one unit, whatever it costs
}
