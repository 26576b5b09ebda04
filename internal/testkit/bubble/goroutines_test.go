package bubble

import (
	"sync"
	"testing"
	"testing/synctest"
)

func TestGoroutinesCountsOnlyThoseThatExist(t *testing.T) {
	Test(t, func(t *testing.T) {
		const started = 500
		before := Goroutines()
		release := make(chan struct{})
		var wg sync.WaitGroup
		for range started {
			wg.Go(func() { <-release })
		}
		during := Goroutines()
		close(release)
		wg.Wait()
		synctest.Wait()
		after := Goroutines()

		// A goroutine of an earlier test may still be ending, so the count can also fall.
		if during-after < started || after > before {
			t.Errorf("%d goroutines before, %d with %d more, and %d after those have ended", before, during, started, after)
		}
	})
}
