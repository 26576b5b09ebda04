package joining

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// A starved node may need minutes to take over its counters. Start must not wait for that.
func TestStartKeepsItsTimeLimitWhileTheNodeAcquires(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		j := New(Config{Logger: slog.New(slog.DiscardHandler)})
		j.progress.Store(&Progress{State: Acquiring})
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		err := j.Await(ctx, began.Add(10*time.Second))
		if err != nil || time.Since(began) != 10*time.Second {
			t.Errorf("returned %v after %v", err, time.Since(began))
		}
	})
}

func TestAnotherKindOfServiceKeepsNoNodeOut(t *testing.T) {
	const address = "10.0.0.66:7703"
	search := gossip.Search{Listed: []string{address}, Errors: map[string]error{address: gossip.ErrNoGossip}}
	s := bootstrap.Situation{Expect: 1}
	s.Self.Owner = true
	if reason := new(Joiner).keptOut(t.Context(), &search, &s); reason != "" {
		t.Errorf("the node is kept out: %s", reason)
	}
}
