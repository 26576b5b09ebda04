// Package features measures single features, with all nodes in one process. See docs/internals/benchmarks.md.
package features

import (
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
)

func startNode(b *testing.B, name string, set *rulestest.Set, cfg node.Config) *node.Node {
	cfg.Name, cfg.Rules, cfg.Peer, cfg.Gossip, cfg.Deadline = name, set, "127.0.0.1:0", "127.0.0.1:0", time.Second
	n, err := node.Start(context.Background(), cfg)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := n.Leave(context.Background()); err != nil {
			b.Logf("stopping %s: %v", name, err)
		}
	})
	return n
}

func requireAllowed(b *testing.B, tally traffic.Tally) {
	b.Helper()
	if tally.Missed() > 0 {
		b.Fatal(tally)
	}
}

// heapInUse returns the bytes that survive a garbage collection.
func heapInUse() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
