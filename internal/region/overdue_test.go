package region

import (
	"context"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

func TestAHungOwnerDelaysARegionOnlyOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var overdue overdueOwners
		const timeout = time.Second
		ask := func(id membership.NodeID, takes, want time.Duration) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began := time.Now()
			overdue.ask(ctx, id, func(ctx context.Context) error { return timing.Sleep(ctx, takes) })
			if time.Since(began) != want {
				t.Errorf("waited %v for %s, want %v", time.Since(began), id, want)
			}
		}
		ask("a", time.Hour, timeout)
		ask("a", time.Hour, overdueTimeout)
		ask("b", timeout/2, timeout/2)
		ask("a", 0, 0)
		ask("a", time.Hour, timeout)
		time.Sleep(overdueFor)
		ask("a", timeout/2, timeout/2)
	})
}
