package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// After a failed start, a second start needs the same ports and the same registry. The bubble fails
// the test if a goroutine remains.
func TestFailedStartClosesWhatItOpened(t *testing.T) {
	for field, spoil := range map[string]func(*Config){
		"region-listen": func(cfg *Config) { cfg.Region = &Region{Listen: cfg.Peer} },
		"gossip": func(cfg *Config) {
			cfg.TuneGossip = func(g *gossip.Config) { g.Join = []string{"not:an:address"} }
		},
	} {
		t.Run(field, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				cfg := newPlanet(t).config(0, nil)
				cfg.Registry = meter.NewRegistry()
				spoiled := cfg
				spoil(&spoiled)
				_, err := launch(t.Context(), spoiled)
				if failure, ok := errors.AsType[*ConfigError](err); !ok || failure.Field != field {
					t.Fatalf("launch() = %v, want an error about %s", err, field)
				}
				stop(t, start(t, cfg))
			})
		})
	}
}

func TestCanceledStartClosesWhatItOpened(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cfg := newPlanet(t).config(0, nil)
		cfg.Registry = meter.NewRegistry()
		waiting := cfg
		waiting.Expect = 3
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := launch(ctx, waiting); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("launch() = %v, want the error of its context", err)
		}
		stop(t, start(t, cfg))
	})
}
