package node

import (
	"bytes"
	"context"
	"flag"
	"log/slog"
	"net/netip"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/leakcheck"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // nodes make much garbage when they start, and the tests start thousands
	flag.Parse()
	if raceDetector { // bubble.Test then changes GOMAXPROCS, so only one test may run at a time
		flag.Set("test.parallel", "1")
	}
	os.Exit(leakcheck.Run(m))
}

func mustAddrPort(s string) netip.AddrPort { return netip.MustParseAddrPort(s) }

func parseRules(t testing.TB, text string) *rules.Set {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// cluster starts n nodes and waits until each sees all.
func cluster(t *testing.T, m *memory, n int, set *rules.Set) []*Node {
	t.Helper()
	nodes := make([]*Node, n)
	for i := range nodes {
		nodes[i] = start(t, m.config(t, i, set))
	}
	settle(t, nodes...)
	return nodes
}

func start(t *testing.T, cfg Config) *Node {
	t.Helper()
	n, err := launch(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// settle waits until the nodes agree on who serves.
func settle(t *testing.T, nodes ...*Node) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if agree(nodes) {
			return
		}
	}
	t.Fatalf("no agreement: %v", nodes[0].Members())
}

func agree(nodes []*Node) bool {
	for _, n := range nodes {
		if len(membership.NewView(n.Members()).Owners()) != len(nodes) {
			return false
		}
	}
	return true
}

// lingering is longer than what memberlist starts outlives its Shutdown.
const lingering = 10 * time.Second

// stop ends the nodes, the last started first, and waits until a bubble can end.
func stop(t *testing.T, nodes ...*Node) {
	t.Helper()
	for i := len(nodes) - 1; i >= 0; i-- {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		if err := nodes[i].Leave(ctx); err != nil {
			t.Errorf("%s: leave: %v", nodes[i].Name(), err)
		}
		cancel()
	}
	time.Sleep(lingering)
}

func check(t *testing.T, n *Node, req limit.Request) limit.Verdict {
	t.Helper()
	v, err := n.Check(t.Context(), req)
	if err != nil {
		t.Fatalf("%s: %v", n.Name(), err)
	}
	return v
}

// logged is a log that several goroutines write.
type logged struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logged) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func (l *logged) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

const benchRules = `
tiers:
  default:
    - {name: global, algorithm: token_bucket, limit: 1000000000, window: 1s}
`

// alone is a node that owns every counter, on free ports.
func alone(tb testing.TB) *Node {
	tb.Helper()
	n, err := launch(context.Background(), Config{
		Name: "alone", Rules: parseRules(tb, benchRules), Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0",
	})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = n.Leave(context.Background()) })
	return n
}

func firstRule(n *Node) *algorithm.Rule {
	for r := range n.cfg.Rules.Rules() {
		return r
	}
	return nil
}

// onLoopback is a node on free ports that joins the first of others.
func onLoopback(tb testing.TB, cfg Config, others ...*Node) *Node {
	tb.Helper()
	cfg.Peer, cfg.Gossip, cfg.Deadline = "127.0.0.1:0", "127.0.0.1:0", time.Second
	if len(others) > 0 {
		cfg.Join = []string{others[0].GossipAddr()}
	}
	n, err := launch(context.Background(), cfg)
	if err != nil {
		tb.Fatal(err)
	}
	return n
}

func leaveAll(tb testing.TB, nodes ...*Node) {
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			if err := n.Leave(context.Background()); err != nil {
				tb.Errorf("%s: %v", n.Name(), err)
			}
		})
	}
	all.Wait()
}
