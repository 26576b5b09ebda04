package sim

import (
	"fmt"
	"strings"
	"testing"
)

func summed(runSeed uint64) Config {
	cut := []Fault{Muted, Muted, Partition, OneWay}[runSeed%4]
	move := []Fault{Join, Leave, Restart}[runSeed%3]
	cfg := Config{
		Seed: runSeed, Nodes: 4 + int(runSeed/4%2), Partitions: 8, Keys: 1, Rate: 1, Metered: 80,
		Summed: true, Refunds: true, NoSplitWait: runSeed%5 != 0, Faults: []Fault{cut, move, Restart},
	}
	if *seed == runSeed {
		cfg.Trace = func(format string, args ...any) { fmt.Printf(format, args...) }
	}
	return cfg
}

func TestLawNoCounterIsTooHigh(t *testing.T) {
	t.Parallel()
	if *seed != 0 {
		run(t, t.Name(), summed(*seed))
		return
	}
	var sum SumResult
	holders := 0
	for i := range uint64(*seeds) {
		r := run(t, t.Name(), summed(i+1))
		sum.Allowed += r.Sums.Allowed
		sum.Refunded += r.Sums.Refunded
		sum.Missing += r.Sums.Missing
		sum.InDoubt += r.Sums.InDoubt
		holders = max(holders, r.Holders)
	}
	t.Logf("%d seeds: %+v", *seeds, sum)
	if holders < 2 || sum.Refunded == 0 || sum.InDoubt == 0 {
		t.Error("the runs lack one of the cases")
	}
}

// If a check whose answer and receipt are lost were reported, a one-way cut would count it twice.
func TestSumsConvict(t *testing.T) {
	t.Parallel()
	for i := range uint64(20) {
		flawed := summed(i + 1)
		flawed.flaw = reportedDoubts
		if r := Run(flawed); strings.Contains(report(r), "is too high") {
			t.Logf("seed %d: %s", flawed.Seed, r.Broken[0])
			return
		}
	}
	t.Error("no seed notices it")
}

// Each side of a split takes over, as in an elastic cluster.
func TestSplitsAddUp(t *testing.T) {
	t.Parallel()
	const lasts, rate = 30 * s, 40
	for name, sides := range map[string]string{"1+1": "ab", "2+2+2": "aabbcc"} {
		var missing, requests int64
		for i := range uint64(max(1, *seeds/20)) {
			w := newWorld(Config{
				Seed: i + 1, Nodes: len(sides), Partitions: 8, Keys: 1, Rate: 1, Metered: rate,
				Summed: true, FewUnread: true, NoSplitWait: true,
			})
			w.open()
			w.runUntil(calmFor)
			w.metering.until = w.now + lasts
			side := map[*node]byte{}
			for k, n := range w.nodes {
				side[n] = sides[k]
			}
			w.splitFor(lasts, name, func(a, b *node) bool { return side[a] != side[b] })
			w.runUntil(w.now + lasts + quietFor)
			w.close()
			if len(w.broken) > 0 {
				t.Errorf("%s, seed %d:\n%s", name, i+1, strings.Join(w.broken, "\n"))
			}
			missing += w.metering.sums.Missing
			requests += rate * lasts / s
		}
		t.Logf("%s: %d of %d requests are uncounted", name, missing, requests)
		if missing > requests/20 {
			t.Errorf("%s: that is more than 5%%", name)
		}
	}
}
