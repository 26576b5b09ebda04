package features

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/senders"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// BenchmarkLeases sends b.N checks of one key to three gateways that borrow, and to three that do not. It reports the
// median ratio of their throughputs in short turns.
func BenchmarkLeases(b *testing.B) {
	const turns = 41
	set := rulestest.MustNew(rules.Tier("default", rules.PerMinute("all", 100_000_000_000)))
	owner := startNode(b, "owner", set, node.Config{})
	start := func(name string, leases bool) (gateways []*node.Node) {
		for i := range 3 {
			cfg := node.Config{Forwarder: true, Leases: leases, Join: []string{owner.GossipAddr()}}
			gateways = append(gateways, startNode(b, fmt.Sprint(name, i), set, cfg))
		}
		return gateways
	}
	borrowing, forwarding := start("borrowing-", true), start("forwarding-", false)

	var ratios []float64
	for range turns {
		timeChecks(b, forwarding, b.N) // to be as warm
		without := timeChecks(b, forwarding, b.N)
		for began := time.Now(); time.Since(began) < 150*time.Millisecond; { // until the leases have grown
			timeChecks(b, borrowing, 20_000)
		}
		ratios = append(ratios, without.Seconds()/timeChecks(b, borrowing, b.N).Seconds())
	}
	b.ReportMetric(report.Median(ratios), "rate-x")
}

// timeChecks has 64 callers make n checks of one key, at the gateways in turn. It does not use [traffic.Turn], because
// naming a key and timing a check would take longer than a lease needs to decide it.
func timeChecks(b *testing.B, gateways []*node.Node, n int) time.Duration {
	ctx := context.Background()
	var started atomic.Int64
	tallies := make([]traffic.Tally, 64)
	began := time.Now()
	senders.Run(ctx, len(tallies), senders.BackToBack, func(caller int, _ func() bool) {
		var tally traffic.Tally
		for i := int(started.Add(1)); i <= n; i = int(started.Add(1)) {
			tally.Count(traffic.OutcomeOf(gateways[i%len(gateways)].Check(ctx, limit.Request{Key: "busy", Route: "POST /v1/charges"})))
		}
		tallies[caller] = tally
	})
	took := time.Since(began)
	for _, tally := range tallies {
		requireAllowed(b, tally)
	}
	return took
}
