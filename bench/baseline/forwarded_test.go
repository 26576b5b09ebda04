package baseline

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/internal/base/verdicts"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// BenchmarkForwarded is Node.Check of counters that the other of two nodes owns, beside plain
// unary gRPC and bare TCP, all in this process. An iteration is a check. It is for comparing two
// versions: go test -c in each, and both programs in turns.
//
// unary-x and tcp-x compare checks a second, unary-cpu-x and tcp-cpu-x processor time a check: more
// is better for ringlimit.
func BenchmarkForwarded(b *testing.B) {
	check, unary, tcp := forwarding(b), overUnary(b), overTCP(b)
	keys := make([]string, 10_000)
	for i := range keys {
		keys[i] = fmt.Sprintf("customer-%08d", i)
	}
	for _, callers := range []int{1, 64, 256} {
		b.Run(fmt.Sprintf("callers=%d", callers), func(b *testing.B) {
			const turns = 20 // so that other work on the machine slows all three
			var ours, u, t run
			for range turns {
				ours.add(measure(b, callers, b.N/turns+1, keys, check))
				u.add(measure(b, callers, b.N/turns/8+1, keys, unary))
				t.add(measure(b, callers, b.N/turns+1, keys, tcp))
			}
			warm := measure(b, callers, b.N, keys, check) // turns empty the pools
			b.ReportMetric(ours.rate(), "checks/s")
			b.ReportMetric(ours.cpu(), "cpu-ns/check")
			b.ReportMetric(float64(warm.allocs)/float64(warm.n), "allocs/check")
			b.ReportMetric(ours.rate()/u.rate(), "unary-x")
			b.ReportMetric(u.cpu()/ours.cpu(), "unary-cpu-x")
			b.ReportMetric(ours.rate()/t.rate(), "tcp-x")
			b.ReportMetric(t.cpu()/ours.cpu(), "tcp-cpu-x")
		})
	}
}

// ask makes one check.
type ask func(key string) (allowed bool, err error)

const benchRules = `
tiers:
  default:
    - {name: global, algorithm: token_bucket, limit: 1000000000, window: 1s}
`

// forwarding is a node that asks the one that owns all counters.
func forwarding(b *testing.B) ask {
	set, err := rules.Parse("rules.yaml", []byte(benchRules))
	if err != nil {
		b.Fatal(err)
	}
	start := func(cfg node.Config) *node.Node {
		cfg.Rules, cfg.Peer, cfg.Gossip, cfg.Deadline = set, "127.0.0.1:0", "127.0.0.1:0", time.Second
		n, err := node.Start(context.Background(), cfg)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = n.Leave(context.Background()) })
		return n
	}
	owner := start(node.Config{Name: "owner"})
	gateway := start(node.Config{Name: "gateway", Forwarder: true, Join: []string{owner.GossipAddr()}})
	return func(key string) (bool, error) {
		v, err := gateway.Check(context.Background(), limit.Request{Key: key, Route: "POST /v1/charges"})
		if err == nil && verdicts.Decider(v.Source) != "owner" {
			return false, fmt.Errorf("the verdict is by %q", v.Source)
		}
		return v.Allowed, err
	}
}

// serving runs a server until the benchmark ends.
func serving(b *testing.B, serve func(net.Listener, *Decider) error) (address string) {
	d, err := NewDecider(1_000_000_000)
	if err != nil {
		b.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	served := make(chan struct{})
	go func() { defer close(served); _ = serve(l, d) }()
	b.Cleanup(func() { l.Close(); <-served })
	return l.Addr().String()
}

func overUnary(b *testing.B) ask {
	c, err := DialUnary(serving(b, ServeUnary))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = c.Close() })
	return func(key string) (bool, error) {
		v, err := c.Check(context.Background(), key)
		return v.Allowed, err
	}
}

func overTCP(b *testing.B) ask {
	c, err := DialTCP(serving(b, ServeTCP))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = c.Close() })
	return func(key string) (bool, error) {
		v, err := c.Check(key)
		return v.Allowed, err
	}
}

// run is n checks.
type run struct {
	n          int
	took, used time.Duration
	allocs     uint64
}

func (r *run) add(o run) {
	r.n, r.took, r.used = r.n+o.n, r.took+o.took, r.used+o.used
}

func (r *run) rate() float64 { return float64(r.n) / r.took.Seconds() }
func (r *run) cpu() float64  { return float64(r.used) / float64(r.n) }

var errRefused = errors.New("a check was refused")

// allocated is exact, which cpu.Allocations is only for many.
func allocated() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Mallocs
}

// measure makes n checks with so many callers.
func measure(b *testing.B, callers, n int, keys []string, check ask) run {
	b.Helper()
	var next atomic.Int64
	var failed atomic.Pointer[error]
	var all sync.WaitGroup
	allocs, used, began := allocated(), cpu.Self(), time.Now()
	for range callers {
		all.Go(func() {
			for i := next.Add(1); i <= int64(n); i = next.Add(1) {
				allowed, err := check(keys[i%int64(len(keys))])
				if err == nil && !allowed {
					err = errRefused
				}
				if err != nil {
					first := err // else each err would be on the heap
					failed.CompareAndSwap(nil, &first)
					return
				}
			}
		})
	}
	all.Wait()
	r := run{n: n, took: time.Since(began), used: cpu.Self() - used, allocs: allocated() - allocs}
	if err := failed.Load(); err != nil {
		b.Fatal(*err)
	}
	return r
}
