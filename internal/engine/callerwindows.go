package engine

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// exactWindows is how many limits a name may have before the windows of its new rules are rounded.
const exactWindows = 16

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// windowSteps are chosen so that usual windows, such as a minute or a week, need no rounding.
var windowSteps = [...]time.Duration{
	time.Millisecond, 2 * time.Millisecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 5 * time.Second / 2, 5 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 5 * time.Minute / 2, 5 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
	day, 2 * day, 5 * day, 10 * day, 30 * day, 73 * day, year / 2, year, 2 * year, 5 * year, 10 * year,
}

// roundWindow rounds a valid window up by at most a quarter, to one of fewer than 240 values.
func roundWindow(window time.Duration) time.Duration {
	step := windowSteps[0]
	for _, longer := range windowSteps {
		if longer <= window/4 {
			step = longer
		}
	}
	return min((window+step-1)/step*step, limit.MaxWindow)
}
