package bubble

import (
	"sync"
	"testing"
	"time"
)

// TestTimersForNow starts timers that are due at once in many goroutines. With two processors,
// this crashes the race detector within a tenth of a second.
func TestTimersForNow(t *testing.T) {
	for range 20 {
		Test(t, func(*testing.T) {
			var wg sync.WaitGroup
			for range 8 {
				wg.Go(func() {
					for range 1000 {
						select {
						case <-time.After(0):
						default:
						}
					}
				})
			}
			wg.Wait()
		})
	}
}
