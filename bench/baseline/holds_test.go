package baseline

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/internal/base/verdicts"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// ownerAndGateway starts two nodes in this process, of which only the first owns counters.
func ownerAndGateway(b *testing.B, rule rules.Rule) (owner, gateway *node.Node) {
	set := rulestest.MustNew(rules.Tier("default", rule))
	owner = startNode(b, "owner", set, node.Config{})
	return owner, startNode(b, "gateway", set, node.Config{Forwarder: true, Join: []string{owner.GossipAddr()}})
}

// BenchmarkHolds reports the processor time of a Reserve and its Settle, over that of a Check: the median of short turns.
func BenchmarkHolds(b *testing.B) {
	owner, gateway := ownerAndGateway(b, rules.PerMinute("all", 100_000_000_000))
	keys := customers(10_000)
	compare := func(name string, n *node.Node, callers int) {
		b.Run(fmt.Sprintf("%s/%d callers", name, callers), func(b *testing.B) {
			const turns = 21
			var ratios []float64
			for range turns {
				check := measure(b, callers, b.N, keys, asking(n))
				hold := measure(b, callers, b.N, keys, holding(n))
				ratios = append(ratios, hold.cpu()/check.cpu())
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[turns/2], "cpu-x")
		})
	}
	compare("own", owner, 1)
	compare("forwarded", gateway, 1)
	compare("forwarded", gateway, 64)
}

func holding(n *node.Node) ask {
	return func(key string) (bool, error) {
		hold, v, err := n.Reserve(context.Background(), limit.Request{Key: key, Route: "POST /v1/charges", Cost: 100})
		hold.Settle(40)
		return v.Allowed && verdicts.ByOwner(v.Source), err
	}
}

// BenchmarkAMillionHolds has 100,000 customers with ten requests each in progress at one gateway. It reports what
// the gateway and the owner take together, beyond what they take for the counters alone.
func BenchmarkAMillionHolds(b *testing.B) {
	const holds = 1_000_000
	_, gateway := ownerAndGateway(b, rules.AtOnce("parallel", 100))
	keys := customers(holds / 10)
	measure(b, 64, len(keys), keys, holding(gateway))
	bytesBefore, shareBefore := atRest()
	measure(b, 64, holds, keys, func(key string) (bool, error) {
		_, v, err := gateway.Reserve(context.Background(), limit.Request{Key: key})
		return v.Allowed && verdicts.ByOwner(v.Source), err
	})
	bytes, share := atRest()
	b.ReportMetric((bytes-bytesBefore)/holds, "B/hold")
	b.ReportMetric(100*(share-shareBefore), "%core")
}

// atRest returns the bytes in use, and the share of a core that the process takes while nothing is asked.
func atRest() (bytes, share float64) {
	time.Sleep(3 * time.Second)
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	used, began := cpu.Self(), time.Now()
	time.Sleep(10 * time.Second)
	return float64(m.HeapAlloc), float64(cpu.Self()-used) / float64(time.Since(began))
}
