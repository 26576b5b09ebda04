package peerrpc

import (
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func wantNoKeeper(t *testing.T, p *Pool) {
	t.Helper()
	if _, err := p.FindHolds(t.Context(), "owner"); !errors.Is(err, ErrNotKeeping) {
		t.Errorf("FindHolds: %v", err)
	}
	handoff := &hold.Handoff{Holds: make([]hold.Kept, 100*holdsPerMessage)}
	if err := p.AdoptHolds(t.Context(), "owner", handoff); !errors.Is(err, ErrNotKeeping) {
		t.Errorf("AdoptHolds: %v", err)
	}
}

func TestANodeWithoutAKeeperAdoptsNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newPairWith(t, serverConfig("owner", holding(testPartitions)))
		time.Sleep(time.Second) // until the connection is up
		wantNoKeeper(t, p.pool)
	})
}
