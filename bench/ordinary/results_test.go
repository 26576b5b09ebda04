package main

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// withCosts returns a side whose rounds took so many microseconds of CPU time per check.
func withCosts(s setup, costs ...time.Duration) *side {
	result := &side{setup: s, tally: traffic.Tally{Allowed: 990}}
	for _, cost := range costs {
		result.samples = append(result.samples, traffic.Sample{
			Usage: traffic.Usage{Server: 12_345 * cost * time.Microsecond, Switches: 24_690},
			Took:  time.Second, Checks: 12_345, P50: 250 * time.Microsecond, P99: 4 * time.Millisecond,
		})
	}
	return result
}

func exampleResults() (*results, *side) {
	w := firstWorkload(direct)
	cluster := withCosts(w.rows[0], 100, 200, 90)
	cluster.nodes = make([]launch.Node, nodeCount)
	cluster.baseline = withCosts(w.rows[0], 200, 400, 180)
	redis := withCosts(redisSetups()[2], 50, 40, 30)
	opts := &options{redis: []string{"wait"}, baseline: version{binary: "old"}}
	return &results{opts: opts, tables: []table{{w, []*side{cluster, redis}}}}, cluster
}

func expectOutput(t *testing.T, r *results, wanted ...string) {
	t.Helper()
	out := r.markdown()
	for _, want := range wanted {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}

func TestTables(t *testing.T) {
	r, _ := exampleResults()
	expectOutput(t, r,
		"| Redis with a replica and `WAIT 1` | the baseline |",
		"HTTP to any node | 3.00 (2.00–5.00) | 0.50 (0.50–0.50) |", // the ratio of the medians would be 2.5
		"| ringlimit, HTTP to any node | 100 µs | | 12,300 | 0.25 ms | 4.00 ms | 2.00 |",
		"No check was denied",
	)
}

func TestMissedChecksAreReportedAndFailAboveOnePercent(t *testing.T) {
	r, cluster := exampleResults()
	cluster.tally.Add(traffic.Tally{Denied: 5, FellBack: 3, Failed: 2})
	expectOutput(t, r, "of 1,000 checks, 5 were denied, 3 fell back, and 2 failed or timed out")
	if err := r.validate(); err != nil {
		t.Errorf("with 1%% missed: %v", err)
	}

	cluster.tally.Confirm(989)
	expectOutput(t, r, "of 1,000 checks, 5 were denied, 4 fell back")
	if r.validate() == nil {
		t.Error("a run with 1.1% missed is valid")
	}

	r, cluster = exampleResults()
	cluster.warmUp = traffic.Tally{Allowed: 9, FellBack: 1}
	expectOutput(t, r, "while warming up: of 10 checks")
	if r.validate() == nil {
		t.Error("a run whose warm-up missed 10% is valid")
	}
}
