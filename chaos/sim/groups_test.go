package sim

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

var groupSeeds = flag.Int("sim.groups", 1, "how many seeds to run for each event with waiters")

// A groupCase has the faults of a run with waiters. The oracle demands that all waiters are served, and judges each limit
// by what the faults have hit; these are the bounds besides.
type groupCase struct {
	name       string
	faults     []Fault
	standstill time.Duration
	exact      bool // nothing is beyond a limit, whatever the oracle excuses
}

var groupCases = []groupCase{
	{"joins-and-leaves", []Fault{Join, Leave, Join, Leave}, 5 * sec, true},
	{"crashes", []Fault{Crash, Join, Crash}, 5 * sec, false},
	{"nothing", nil, 5 * sec, true},
	{"restarts", []Fault{Restart, Restart, Restart}, 5 * sec, true},
	{"false-deaths", []Fault{Flap, Flap, Flap}, 5 * sec, true},
	{"crash-at-pull", []Fault{CrashAtPull}, unreported + sec, false},
	{"power", []Fault{PowerOff}, unreported + sec, false},
	{"pause", []Fault{Pause}, unreported + sec, false},
	{"short-cut", []Fault{cutLink(1*s, 4500*ms, true)}, 8 * sec, true},
	{"pieces", []Fault{Partition}, 10 * sec, false},
}

func (c *groupCase) run(seed uint64, planted flaw) Result {
	r := Run(Config{Seed: seed, Nodes: 5, Partitions: 16, Keys: 5, Rate: 20, Waiters: 12, Faults: c.faults, flaw: planted})
	if r.Groups.Standstill > c.standstill {
		r.Broken = append(r.Broken, fmt.Sprintf("no job starts for %v", r.Groups.Standstill))
	}
	if h := r.Holds; c.exact && h.Running+h.Spent+h.Twice > 0 {
		r.Broken = append(r.Broken, fmt.Sprintf("beyond a limit: %+v", h))
	}
	return r
}

// Overlapping groups never deadlock, and never exceed a limit.
func TestGroups(t *testing.T) {
	t.Parallel()
	for _, c := range groupCases[:longtest.Size(2, len(groupCases))] {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var worst GroupResult
			for i := range uint64(*groupSeeds) {
				r := c.run(i+1, flawless)
				if len(r.Broken) > 0 {
					t.Errorf("seed %d fails\n%s", i+1, report(r))
				}
				worst.Served += r.Groups.Served
				worst.Standstill = max(worst.Standstill, r.Groups.Standstill)
			}
			t.Logf("%d seeds: %+v", *groupSeeds, worst)
		})
	}
}

func TestGroupsReplay(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	first := groupCases[1].run(1, flawless)
	second := groupCases[1].run(1, flawless)
	if first.Hash != second.Hash {
		t.Error("two runs differ")
	}
}

// Each planted fault breaks a law that the same seed keeps without it.
func TestGroupsConvict(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for name, c := range map[string]struct {
		flaw flaw
		in   *groupCase
		want string
	}{
		"each owner has its own order": {arrivalOrder, &groupCases[0], "are never served"},
		"useless claims count":         {eagerClaims, &groupCases[2], "are never served"},
		"waiters fall back":            {hopefulWaiters, &groupCases[8], "beyond a limit"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i := range uint64(30) {
				r := c.in.run(i+1, c.flaw)
				if strings.Contains(report(r), c.want) && len(c.in.run(i+1, flawless).Broken) == 0 {
					t.Logf("seed %d: %s", i+1, r.Broken[0])
					return
				}
			}
			t.Error("no seed notices it")
		})
	}
}
