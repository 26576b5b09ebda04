package sim

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// leaveInOutage powers a node off, and stops another node while that node's counters have no owner.
func leaveInOutage(w *world) {
	PowerOff(w)
	w.after(300*ms, func() { Leave(w) })
}

// forwarderLeavesCutOff cuts a node that only forwards off from all nodes but one, and stops it.
func forwarderLeavesCutOff(w *world) {
	gateway := w.nodes[len(w.nodes)-1]
	w.splitFor(4*s, "a gateway reaches only one node", func(a, b *node) bool { return a == gateway && b != w.nodes[0] })
	w.splits = nil // the owners still agree
	w.after(500*ms, gateway.leave)
}

// pausedWithReports cuts an owner off until it falls back for its own counters, and then pauses it.
func pausedWithReports(w *world) {
	n := w.victim()
	if n == nil {
		return
	}
	w.splitFor(1500*ms, "an owner is cut off", func(a, b *node) bool { return a == n || b == n })
	w.after(1400*ms, func() { w.pause(n) })
}

var usageCases = map[string][]Fault{
	"moves":             {Join, Leave, Restart},
	"crash":             {Crash},
	"power":             {PowerOff},
	"pause":             {Pause},
	"paused reporter":   {pausedWithReports},
	"leave in outage":   {leaveInOutage},
	"gateway cut off":   {forwarderLeavesCutOff},
	"owner and replica": {CrashWithStandby},
}

func metered(seed uint64, faults []Fault) Config {
	return Config{Seed: seed, Nodes: 5, Forwarders: 1, Partitions: 16, Keys: 5, Rate: 20, Metered: 400, FewUnread: true, Faults: faults}
}

func runMetered(t *testing.T, seeds int, config func(seed uint64) Config) (sum UsageResult) {
	t.Helper()
	if *seed != 0 {
		cfg := config(*seed)
		cfg.Trace = func(format string, args ...any) { fmt.Printf(format, args...) }
		r := Run(cfg)
		t.Logf("%+v\n%s", r.Usage, report(r))
		return r.Usage
	}
	for i := range seeds {
		u := run(t, t.Name(), config(uint64(i+1))).Usage
		sum.ByOwners += u.ByOwners
		sum.ByFallback += u.ByFallback
		sum.Resets += u.Resets
		sum.HandedOn += u.HandedOn
		sum.Missing += u.Missing
		sum.Twice += u.Twice
	}
	t.Logf("%d seeds: %+v", seeds, sum)
	return sum
}

// After any fault, the usage of a counter equals the requests that were allowed, by owners or by on_failure.
func TestFallbacksAreCounted(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for name, faults := range usageCases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sum := runMetered(t, max(1, *seeds/25), func(seed uint64) Config { return metered(seed, faults) })
			if sum.ByFallback == 0 || sum.Resets == 0 {
				t.Error("the runs had no fallbacks or no resets")
			}
		})
	}
}

func TestMixedFaultsWithReports(t *testing.T) {
	t.Parallel()
	runMetered(t, max(1, *seeds/4), func(seed uint64) Config { return metered(seed, mixed(seed).Faults) })
}

// Each planted fault breaks a bound that the same seed keeps without it.
func TestReportsConvict(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for name, c := range map[string]struct {
		flaw     flaw
		in, want string
	}{
		"fallbacks are not reported":      {unreportedFallbacks, "pause", "the usage is"},
		"counted calls are reported too":  {noDoubts, "pause", "the usage is"},
		"reports have no id":              {noTrace, "power", "the usage is"},
		"reports have no age":             {agelessReports, "gateway cut off", "before the reset"},
		"a leaving node keeps its report": {keptReports, "gateway cut off", "the usage is"},
		"a frozen owner undoes a reset":   {stubbornThaw, "pause", "the usage is"},
		"a replica passes for intact":     {trustedTakeovers, "owner and replica", "for intact"},
		"marks lose the time of a reset":  {timelessResets, "paused reporter", "before the reset"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i := range uint64(30) {
				sound := metered(i+1, usageCases[c.in])
				flawed := sound
				flawed.flaw = c.flaw
				if r := Run(flawed); strings.Contains(report(r), c.want) && len(Run(sound).Broken) == 0 {
					t.Logf("seed %d: %s", sound.Seed, r.Broken[0])
					return
				}
			}
			t.Error("no seed notices it")
		})
	}
}
