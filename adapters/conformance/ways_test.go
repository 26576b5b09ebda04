package conformance

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"testing"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// A way says whether a Limiter counts in its own process or in a separate cluster. A test that needs a fake clock
// or a failing checker uses ringlimittest directly.
type way struct{ separate bool }

func bothWays(t *testing.T, test func(*testing.T, way)) {
	t.Run("in the process", func(t *testing.T) { test(t, way{}) })
	t.Run("servers", func(t *testing.T) { test(t, way{separate: true}) })
}

func bothWaysInEachFramework(t *testing.T, test func(*testing.T, framework, way)) {
	bothWays(t, func(t *testing.T, w way) {
		inEachFramework(t, func(t *testing.T, f framework) { test(t, f, w) })
	})
}

// limiter returns a Limiter without rules or usage.
func (w way) limiter(t *testing.T, defaults ...limiter.Option) *limiter.Limiter {
	if w.separate {
		return openWithServer(t, nil, defaults...)
	}
	return limiter.New(ringlimittest.New(nil), defaults...)
}

// checker returns a checker that applies the rules.
func (w way) checker(t *testing.T, list ...rules.Rule) front.Checker {
	if w.separate {
		return openWithServer(t, rules.MustNew(rules.Tier("default", list...))).Rules().Checker
	}
	return limiterWith(list...)
}

func (w way) holding(t *testing.T) front.Checker { return w.checker(t, holdingRules()...) }

// openWithServer opens a Limiter whose RINGLIMIT_SERVERS names a new server.
func openWithServer(t *testing.T, set *rules.Set, defaults ...limiter.Option) *limiter.Limiter {
	t.Setenv("RINGLIMIT_SERVERS", startServer(t, set))
	t.Setenv("RINGLIMIT_NAMESPACE", "none") // so that the headers are the same in both ways
	t.Setenv("RINGLIMIT_DEADLINE", "30s")   // so that on_failure decides nothing on a busy machine
	rl, err := limiter.Open(t.Context(), defaults...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { rl.Close() })
	return rl
}

func startServer(t *testing.T, set *rules.Set) (address string) {
	node, err := node.Start(t.Context(), node.Config{Name: "a", NoPorts: true, Rules: rulestest.Internal(set), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Leave(context.Background()) })
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpcfront.New(grpcfront.Config{Checker: node})
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })
	t.Cleanup(func() {
		server.Stop(context.Background())
		serving.Wait()
	})
	return listener.Addr().String()
}
