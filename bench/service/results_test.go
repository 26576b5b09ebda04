package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
)

// withCosts returns a record whose rounds took so many microseconds of CPU time per request, and ten times that latency.
func withCosts(l limiter, costs ...time.Duration) record {
	r := record{limiter: l}
	for _, cost := range costs {
		cost *= time.Microsecond
		r.samples = append(r.samples, traffic.Sample{
			Usage: traffic.Usage{Server: 100 * cost}, Took: time.Second, Checks: 100, P50: 10 * cost,
		})
	}
	return r
}

func TestSummaryDividesTheSumsOfAddedCosts(t *testing.T) {
	r := results{tables: []table{{"Go", []record{
		withCosts(noLimiter, 10, 20, 30),
		withCosts(ringlimit, 110, 220, 120),
		withCosts(ringlimitAsync, 35, 40, 45),
		withCosts(redisReplica, 60, 60, 60),
	}}}}
	out := r.markdown()
	got := strings.Join(strings.Fields(out), " ")
	for _, want := range []string{
		"| Go | 130 µs | 3.25 ± 1.92 | | 1.00 ms | 0.40 ms |", // the median of the ratios would be 3
		"| Go, `async` | 20.0 µs | 0.50 ± 0.00 |",
		"| ringlimit | 150 µs | 130 µs | 100 | 1.20 ms |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}

func TestRunFailsIfOverOnePercentGoesWrong(t *testing.T) {
	for _, tt := range []struct {
		record record
		valid  bool
	}{
		{record{tally: traffic.Tally{Allowed: 298, Denied: 1, Failed: 1}, fallbacks: 1}, true},
		{record{tally: traffic.Tally{Allowed: 297, Denied: 1, Failed: 1}, fallbacks: 1}, false},
		{record{tally: traffic.Tally{Denied: 100}, expectsDenials: true}, true},
		{record{tally: traffic.Tally{Denied: 100}, expectsDenials: true, fallbacks: 2}, false},
	} {
		r := results{tables: []table{{records: []record{tt.record}}}}
		if err := r.validate(); (err == nil) != tt.valid {
			t.Errorf("%+v: got the error %v", tt.record, err)
		}
	}
}

func TestIdleFiguresArePerNode(t *testing.T) {
	sample := traffic.Sample{Usage: traffic.Usage{Server: 200 * time.Millisecond, Switches: 600}, Took: 2 * time.Second}
	got := idleCells(service{title: "ten", replicas: 10}, sample)
	if want := []string{"ten", "1.00", "30"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
