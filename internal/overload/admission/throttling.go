package admission

import "time"

const (
	// minThrottle is how late a timer must fire to show that the process was denied CPU time.
	minThrottle = 5 * time.Millisecond
	// After a late timer, the process counts as throttled for throttleFactor times the delay.
	throttleFactor = 4
	// maxThrottleStep limits the effect of one delay, so that a gateway's request is not shed for an earlier pause.
	maxThrottleStep = 100 * time.Millisecond
)

// throttling notices when the process gets less CPU time than it needs, as in a container at its CPU limit.
//
// An idle CPU is then no sign of spare capacity. More likely, another throttled node is collecting garbage. If the
// queue started all its requests during that pause, they would time out together, and their fallbacks would stall
// this node in turn.
type throttling struct {
	until time.Time
}

// observe records that a timer has fired. The effect ends within MaxExtendedWait of the last late timer, so that a
// frozen peer cannot keep the queue from using an idle CPU for long.
func (t *throttling) observe(due, now time.Time) {
	delay := now.Sub(due)
	if delay < minThrottle {
		return
	}
	left := max(0, t.until.Sub(now))
	step := min(throttleFactor*delay, maxThrottleStep)
	t.until = now.Add(min(left+step, MaxExtendedWait))
}

func (t *throttling) isActive(now time.Time) bool { return now.Before(t.until) }
