package limiter

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/observe/metrics"
	"github.com/ringlimit/ringlimit/internal/remote"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// A checkerTest gets a Limiter, and a function that lets time pass for it.
type checkerTest func(t *testing.T, rl *Limiter, pass func(time.Duration))

// onEachChecker runs a test with ringlimittest, and with everything that onNodes uses. The rules may be nil.
func onEachChecker(t *testing.T, set *rules.Set, test checkerTest) {
	t.Run("ringlimittest", func(t *testing.T) {
		bubble.Test(t, func(t *testing.T) {
			clock := ringlimittest.New(set)
			test(t, New(clock, quiet()), clock.Advance)
		})
	})
	onNodes(t, set, test)
}

// onNodes runs a test in virtual time, with an embedded node, with the Go client, and as with RINGLIMIT_SERVERS.
func onNodes(t *testing.T, set *rules.Set, test checkerTest) {
	pass := func(d time.Duration) {
		time.Sleep(d)
		synctest.Wait()
	}
	t.Run("node", func(t *testing.T) {
		bubble.Test(t, func(t *testing.T) { test(t, New(nodeWith(t, set), quiet()), pass) })
	})
	t.Run("client", func(t *testing.T) {
		bubble.Test(t, func(t *testing.T) { test(t, New(clientOf(t, nodeWith(t, set)), quiet(), Namespace("none")), pass) })
	})
	t.Run("servers", func(t *testing.T) {
		bubble.Test(t, func(t *testing.T) { test(t, New(serversWith(t, nodeWith(t, set)), quiet()), pass) })
	})
}

// serversWith returns the checker that Open uses with RINGLIMIT_SERVERS, on a network in memory.
func serversWith(t *testing.T, node front.Checker) *remote.Checker {
	return serversAt(t, clientConfigFor(t, node))
}

func unreachableServers(t *testing.T) *remote.Checker {
	dial := func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }
	return serversAt(t, client.Config{Addresses: []string{"passthrough:///node"}, Dial: dial})
}

func serversAt(t *testing.T, servers client.Config) *remote.Checker {
	cfg := remote.Config{Client: servers, Metrics: metrics.NewRemote(), Log: slog.New(slog.DiscardHandler), Memory: outageMemory}
	checker, err := remote.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(checker.Close)
	return checker
}

func quiet() Option { return Logger(slog.New(slog.DiscardHandler)) }

func nodeWith(t *testing.T, set *rules.Set) *node.Node {
	node, err := node.Start(t.Context(), node.Config{Name: "a", NoPorts: true, Rules: rulestest.Internal(set), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Leave(context.Background()) })
	return node
}

func mustParse(t *testing.T, file string) *rules.Set {
	set, err := rules.Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return set
}
