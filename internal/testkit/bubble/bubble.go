// Package bubble runs tests in bubbles of testing/synctest, with and without the race detector.
package bubble

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// Test is synctest.Test, but uses only one processor with the race detector.
//
// Until Go 1.26 at least, all timers of a bubble share one context of the detector. A goroutine
// that looks at the channel of a timer that is due runs the timer itself
// (runtime.(*timer).unlockAndRun), and if two do so at the same time, the detector crashes.
// With one processor that cannot happen. Races are found nevertheless, because the detector
// checks what is synchronized, not what happens at the same time.
//
// Parallel tests must not use it, because the number of processors applies to the whole process.
func Test(t *testing.T, f func(*testing.T)) {
	t.Helper()
	if raceEnabled {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	synctest.Test(t, f)
}
