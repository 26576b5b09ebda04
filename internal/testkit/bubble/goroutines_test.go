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
		synctest.Wait()
		during := Goroutines()
		close(release)
		wg.Wait()
		synctest.Wait()
		after := Goroutines()

		if during != before+started || after != before {
			t.Errorf("%d goroutines before, %d with %d more, and %d after those have ended", before, during, started, after)
		}
	})
}
