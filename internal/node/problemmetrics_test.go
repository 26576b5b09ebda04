package node

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestMetricsShowTheProblemsOfTheStatus(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, registry := newMemory(), meter.NewRegistry()
		expect := func(name string, want float64) {
			t.Helper()
			got, exists := valuesOf(t, registry)[name]
			if !exists || got != want {
				t.Errorf("%s is %v (exists: %v), want %v", name, got, exists, want)
			}
		}

		cfg := m.config(t, 0, nil)
		cfg.Registry = registry
		withoutRules := start(t, cfg)
		expect("ringlimit_limits_configured", 0)
		expect("ringlimit_waiting", 0)
		expect("ringlimit_warnings", 0)
		stop(t, withoutRules)

		cfg = m.config(t, 0, parseRules(t, eachAlgorithm))
		cfg.Registry, cfg.Expect = registry, 3
		alone := start(t, cfg)
		defer stop(t, alone)
		time.Sleep(time.Minute)
		expect("ringlimit_limits_configured", 1)
		expect("ringlimit_waiting", 1)
		expect("ringlimit_warnings", 1) // it allows only its share of each limit
	})
}
