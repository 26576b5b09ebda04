package recovery

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// Calls is a Budget with its clock, for goroutines that repeat calls to other nodes. Its zero value allows every call.
type Calls struct {
	Budget *Budget
	Now    func() int64
}

// longestWait is how long a call waits for the budget at most. Other repeats could otherwise use up the budget for ever,
// although they get no answer only because this call is missing, as when a connection is down.
const longestWait = 3 * time.Second

// Take reports whether a call that has waited for the given time may be repeated now. If so, it pays for the call.
func (c Calls) Take(waited time.Duration) bool {
	if c.Budget == nil {
		return true
	}
	now := c.Now()
	if !c.Budget.Allows(now) {
		return waited >= longestWait
	}
	c.Budget.Spend(now, Call)
	return true
}

// Wait returns when Take has succeeded, or when ctx ends.
func (c Calls) Wait(ctx context.Context) {
	began := time.Now()
	for !c.Take(time.Since(began)) {
		if timing.Sleep(ctx, burstTime) != nil {
			return
		}
	}
}

// Answered records that a call has succeeded.
func (c Calls) Answered() {
	if c.Budget != nil {
		c.Budget.Answered(c.Now(), 0)
	}
}
