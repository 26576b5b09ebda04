package timing

import (
	"context"
	"time"
)

// Every calls do at each interval until ctx ends. If a call takes longer, the next one follows at once, and no others
// are made up for.
func Every(ctx context.Context, interval time.Duration, do func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			do()
		case <-ctx.Done():
			return
		}
	}
}

// Signal wakes the reader of c, unless it is to wake up anyway. It never blocks.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
