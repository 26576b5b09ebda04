package recovery

import (
	"context"
	"time"
)

// Calls is a Budget with its clock, for goroutines that repeat calls to other nodes. Its zero value allows every call.
type Calls struct {
	Budget *Budget
	Now    func() int64
}

// Take reports whether a call may be repeated now. If so, the call's cost is spent.
func (c Calls) Take() bool {
	if c.Budget == nil {
		return true
	}
	now := c.Now()
	if !c.Budget.Allows(now) {
		return false
	}
	c.Budget.Spend(now, Call)
	return true
}

// Wait returns when Take has succeeded, or when ctx ends.
func (c Calls) Wait(ctx context.Context) {
	for !c.Take() {
		select {
		case <-time.After(burstTime):
		case <-ctx.Done():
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
