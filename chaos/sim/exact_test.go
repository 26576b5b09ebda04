package sim

import (
	"strings"
	"testing"
)

func delayed(seed uint64) Config {
	fault := Delays
	if seed%4 == 0 {
		fault = LongStalls
	}
	return Config{
		Seed: seed, Nodes: 3 + int(seed%3), Forwarders: int(seed % 2), Partitions: 8,
		Keys: 1, Rate: 1, Metered: 200, Exact: true, Calm: true, Faults: []Fault{fault},
	}
}

// moving is like delayed, while nodes also join, leave and restart.
func moving(seed uint64) Config {
	cfg := delayed(seed)
	cfg.Partitions = 32 // more than there can be nodes
	cfg.Faults = append(cfg.Faults, Moves)
	return cfg
}

// After any delays, handoffs, and stalls that are too short for a takeover, the usage of each counter equals the cost of
// its allowed requests exactly. No check is denied because of its own charge, and a share asks for an early retry.
func TestLawADeniedRequestCostsNothing(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]func(uint64) Config{"delays": delayed, "handoffs": moving} {
		t.Run(name, func(t *testing.T) { runExact(t, config) })
	}
}

func runExact(t *testing.T, config func(seed uint64) Config) {
	t.Helper()
	var sum ExactResult
	for i := range max(4, *seeds/4) {
		e := run(t, t.Name(), config(uint64(i+1))).Exact
		sum.Requests += e.Requests
		sum.Uncounted += e.Uncounted
		sum.LateRefunds += e.LateRefunds
		sum.TimelyRefunds += e.TimelyRefunds
		sum.OwnCharges += e.OwnCharges
	}
	t.Logf("%+v", sum)
	if min(sum.Uncounted, sum.LateRefunds, sum.TimelyRefunds, sum.OwnCharges) == 0 {
		t.Error("the runs lack one of the cases")
	}
}

func TestRefundsOfDeniedRequestsConvict(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flaw   flaw
		config func(seed uint64) Config
		want   string
	}{
		"denied requests are not refunded": {noRefundReports, delayed, "the usage is"},
		"reports and refunds have no id":   {noTrace, delayed, "the usage is"},
		"checks have no id":                {anonymousChecks, delayed, "denies the only request"},
		"a handoff drops refunds":          {distrustedHandoffs, moving, "the usage is"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i := range uint64(20) {
				flawed := c.config(i + 1)
				flawed.flaw = c.flaw
				if strings.Contains(report(Run(flawed)), c.want) {
					return
				}
			}
			t.Error("no seed notices it")
		})
	}
}
