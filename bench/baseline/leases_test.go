package baseline

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/verdicts"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// BenchmarkLeases has an owner, three gateways that borrow and three that do not, all in this process. Each
// figure is the median of ratios of processor time a check, or of checks a second, in short turns.
func BenchmarkLeases(b *testing.B) {
	set := rulestest.MustNew(rules.Tier("default", rules.PerMinute("all", 100_000_000_000)))
	owner := startNode(b, "owner", set, node.Config{})
	gateways := map[bool][]*node.Node{}
	for i := range 6 {
		borrows := i < 3
		gateways[borrows] = append(gateways[borrows], startNode(b, fmt.Sprint("gateway-", i), set, node.Config{Forwarder: true, Leases: borrows, Join: []string{owner.GossipAddr()}}))
	}
	busy, many := []string{"busy"}, customers(100_000)
	compare := func(name string, callers int, keys []string, ours, peer ask) {
		b.Run(name, func(b *testing.B) {
			const turns = 41
			var cpu, rate []float64
			for range turns {
				measure(b, callers, b.N, keys, peer) // to be as warm
				p := measure(b, callers, b.N, keys, peer)
				for began := time.Now(); time.Since(began) < 150*time.Millisecond; { // until leases have grown
					measure(b, callers, 20_000, keys, ours)
				}
				o := measure(b, callers, b.N, keys, ours)
				cpu, rate = append(cpu, o.cpu()/p.cpu()), append(rate, o.rate()/p.rate())
			}
			slices.Sort(cpu)
			slices.Sort(rate)
			b.ReportMetric(cpu[turns/2], "cpu-x")
			b.ReportMetric(rate[turns/2], "rate-x")
		})
	}
	atOwner := asking(owner)
	compare("a lease over an own counter", 1, busy, asking(gateways[true][0]), func(string) (bool, error) { return atOwner("not lent") })
	compare("one key at three gateways, with over without", 64, busy, asking(gateways[true]...), asking(gateways[false]...))
	compare("keys that are not busy, with over without", 64, many, asking(gateways[true][0]), asking(gateways[false][0]))
}

// asking asks the nodes in turn.
func asking(nodes ...*node.Node) ask {
	var turn atomic.Uint32
	return func(key string) (bool, error) {
		v, err := nodes[int(turn.Add(1))%len(nodes)].Check(context.Background(), limit.Request{Key: key, Route: "POST /v1/charges"})
		if err == nil && !verdicts.ByOwner(v.Source) {
			return false, fmt.Errorf("the verdict is by %q", v.Source)
		}
		return v.Allowed, err
	}
}

func startNode(b *testing.B, name string, set *rulestest.Set, cfg node.Config) *node.Node {
	cfg.Name, cfg.Rules, cfg.Peer, cfg.Gossip, cfg.Deadline = name, set, "127.0.0.1:0", "127.0.0.1:0", time.Second
	n, err := node.Start(context.Background(), cfg)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = n.Leave(context.Background()) })
	return n
}

func customers(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("customer-%08d", i)
	}
	return keys
}
