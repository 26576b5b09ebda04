package features

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// BenchmarkHoldSize has 100,000 customers with ten requests each in progress at one gateway. It reports what the
// gateway and the owner take together, beyond what they take for the counters alone.
func BenchmarkHoldSize(b *testing.B) {
	const customers, holdsEach = 100_000, 10
	const memory = 2 << 30 // the default has no room for a million holds
	set := rulestest.MustNew(rules.Tier("default", rules.AtOnce("parallel", 100)))
	first := startNode(b, "owner", set, node.Config{Memory: memory})
	gateway := startNode(b, "gateway", set, node.Config{Memory: memory, Forwarder: true, Join: []string{first.GossipAddr()}})
	reserveForEach := func(settle bool) {
		reserve := func(key string) (traffic.Outcome, error) {
			hold, v, err := gateway.Reserve(context.Background(), limit.Request{Key: key})
			if settle {
				hold.Settle(1)
			}
			return traffic.OutcomeOf(v, err)
		}
		requireAllowed(b, traffic.CheckEach(b.Context(), traffic.KeyRange{Count: customers}, slices.Repeat([]traffic.Checker{reserve}, 64)))
	}
	heapAtRest := func() float64 {
		time.Sleep(3 * time.Second)
		return heapInUse()
	}

	reserveForEach(true)
	before := heapAtRest()
	for range holdsEach {
		reserveForEach(false)
	}
	b.ReportMetric((heapAtRest()-before)/(customers*holdsEach), "B/hold")
}

// BenchmarkCounterSize fills a table with ten million counters that have no names. It reports their size as the table
// counts it, and as the heap has grown.
func BenchmarkCounterSize(b *testing.B) {
	const counters, partitions = 10_000_000, 1024
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: 100, Window: 24 * time.Hour})
	if err != nil {
		b.Fatal(err)
	}
	now := time.Now().UnixNano()
	before := heapInUse()
	table := owner.NewTable(owner.Config{Partitions: partitions, Memory: 8 << 30, Now: func() int64 { return now }})
	for p := range partitions {
		table.SetPhase(p, owner.Holding)
	}
	for i := range counters {
		id := owner.Seed(1).ID(fmt.Append(nil, i))
		call := owner.Call{ID: id, Partition: int(id.Hi % partitions), Charge: algorithm.Charge{Rule: rule, Cost: 1}}
		var v limit.Verdict
		if err := table.Decide(now, &call, &v); err != nil {
			b.Fatal(err)
		}
	}
	growth := heapInUse() - before
	stats := table.Stats()
	if stats.Counters != counters {
		b.Fatalf("the table has %d counters", stats.Counters)
	}
	b.ReportMetric(float64(stats.Bytes)/counters, "B/counter")
	b.ReportMetric(growth/counters, "heap-B/counter")
}
