package limiter

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/limit"
)

// clientOf returns a Go client that reaches the node through its gRPC server.
func clientOf(t *testing.T, node front.Checker) front.Checker {
	c, err := client.New(clientConfigFor(t, node))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// clientConfigFor starts a gRPC server for the node, and returns the settings of its clients.
func clientConfigFor(t *testing.T, node front.Checker) client.Config {
	listener := bufconn.Listen(1 << 20)
	server := grpcfront.New(grpcfront.Config{Checker: fronttest.Node(node)})
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
	t.Cleanup(func() {
		server.Stop(context.Background())
		serving.Wait()
	})
	return client.Config{Addresses: []string{"passthrough:///node"}, Dial: dial, Timeout: time.Minute}
}

// usageOfAnn describes the usage of each of Ann's rules.
func usageOfAnn(t *testing.T, node front.Checker) (usage string) {
	v, err := node.Check(t.Context(), limit.Request{Key: "ann", IP: netip.MustParseAddr("192.0.2.1"), Peek: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range v.Limits() {
		usage += fmt.Sprintf("%s=%d ", l.Rule.Name, l.Limit-l.Remaining)
	}
	return usage
}

func TestNestedLimitsAndPreflightsOnANode(t *testing.T) {
	file := writeFile(t, filepath.Join(t.TempDir(), "rules.yaml"), `tiers:
  default:
    - {name: quota, algorithm: sliding_window_log, limit: 100, window: 1h}
    - {name: tokens, algorithm: sliding_window_log, limit: 10000, window: 1h, estimate: 100}
    - {name: per-ip, by: [ip], algorithm: sliding_window_log, limit: 100, window: 1h}
    - {name: dry-run, always: true, shadow: true, algorithm: sliding_window_log, limit: 1, window: 1h}`)
	for name, connect := range map[string]func(*testing.T, front.Checker) front.Checker{
		"embedded": func(_ *testing.T, node front.Checker) front.Checker { return node },
		"remote":   clientOf,
		"servers":  func(t *testing.T, node front.Checker) front.Checker { return serversWith(t, node) },
	} {
		t.Run(name, func(t *testing.T) {
			node := mustOpen(t, "RINGLIMIT_RULES="+file).Node()
			rl := New(connect(t, node), Namespace("none"), Algorithm(limit.SlidingWindowLog))
			h := rl.RulesHandler(rl.Limit("burst", 2, time.Hour, ByHeader("X-API-Key"))(ok()))
			expect(t, "served", passed(h, "/", "X-API-Key", "ann"), 2)
			expect(t, "preflights", preflightsPassed(h, "/"), 50)

			const want = "quota=2 tokens=200 per-ip=10 dry-run=1 "
			deadline := time.Now().Add(30 * time.Second)
			for usageOfAnn(t, node) != want && time.Now().Before(deadline) {
				time.Sleep(time.Millisecond) // holds are settled in the background
			}
			expect(t, "usage", usageOfAnn(t, node), want)
		})
	}
}
