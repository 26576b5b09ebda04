package sim

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// withDisks runs seeds with a fault, and disks that are written twice a second.
func withDisks(t *testing.T, f ...Fault) Result {
	t.Helper()
	return each(t, max(1, *seeds/10), func(seed uint64) Config {
		c := having(f...)(seed)
		c.Disk = 500 * ms
		return c
	})
}

// nothingExtra fails the test when a counter admitted more than its limit.
func nothingExtra(t *testing.T, r Result) {
	t.Helper()
	if r.Excess > 0 || r.Bare > 0 {
		t.Errorf("%.1f %% extra, without copies %.1f %%", r.Excess, r.Bare)
	}
}

// All nodes stop and start again: what was used stays used, but for what blackout.promise says.
// The oracle, which knows the disks, excuses less in most runs.
func TestBlackout(t *testing.T) { nothingExtra(t, withDisks(t, blackout{}.happen)) }
func TestBlackoutOneLate(t *testing.T) {
	longtest.Skip(t)
	withDisks(t, blackout{late: 1}.happen)
}

func TestBlackoutTwoLate(t *testing.T) {
	longtest.Skip(t)
	withDisks(t, blackout{late: 2}.happen)
}

func TestBlackoutKilled(t *testing.T) { withDisks(t, blackout{killed: true}.happen) }

// withRareWrites has a fault, and rounds so far apart that it can fall between a handoff and the next write.
func withRareWrites(f Fault) func(seed uint64) Config {
	return func(seed uint64) Config {
		c := having(f)(seed)
		c.Disk = 2 * s
		return c
	}
}

// A kill just after a handoff loses no more than a kill at any other time.
func TestKilledAfterLeaves(t *testing.T) { each(t, max(1, *seeds/10), withRareWrites(killAfterLeaves)) }
func TestKilledAfterJoins(t *testing.T)  { each(t, max(1, *seeds/10), withRareWrites(killAfterJoins)) }

func TestBlackoutFullDisks(t *testing.T) {
	nothingExtra(t, each(t, max(1, *seeds/10), withRareWrites(stopWithFullDisks)))
}

// Each planted fault breaks a promise that the same seed keeps without it.
func TestDiskFlawsAreCaught(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for name, c := range map[string]struct {
		flaw flaw
		in   Fault
	}{
		"leaving without a flush":      {noFlush, killAfterLeaves},
		"dropping unwritten counters":  {noCopies, killAfterJoins},
		"standing in with a full disk": {noStepDown, stopWithFullDisks},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i := range uint64(100) {
				cfg := withRareWrites(c.in)(i + 1)
				flawed := cfg
				flawed.flaw = c.flaw
				if r := Run(flawed); strings.Contains(report(r), "the documentation says") && len(Run(cfg).Broken) == 0 {
					t.Logf("seed %d: %s", cfg.Seed, r.Broken[0])
					return
				}
			}
			t.Error("no seed notices it")
		})
	}
}

// While all nodes are down, somebody sets the clocks of some.
func TestBlackoutClock(t *testing.T) {
	longtest.Skip(t)
	t.Run("one back", func(t *testing.T) { withDisks(t, blackout{back: 1}.happen) })
	t.Run("all back", func(t *testing.T) { withDisks(t, blackout{back: 5}.happen) })
	t.Run("one forward", func(t *testing.T) { withDisks(t, blackout{forward: 1}.happen) })
	t.Run("all forward", func(t *testing.T) { withDisks(t, blackout{forward: 5}.happen) })
}

// A node and its standby crash together. With disks it ends when one of them is back.
func TestCrashBoth(t *testing.T) {
	longtest.Skip(t)
	t.Run("without disks", func(t *testing.T) { answered(t, faults(t, CrashBoth), 1500) })
	t.Run("with disks", func(t *testing.T) { answered(t, withDisks(t, CrashBoth), 1500) })
}

// Stale disks disturb nobody.
func TestRestartsWithDisks(t *testing.T) {
	longtest.Skip(t)
	r := withDisks(t, Restart, Restart, Restart)
	nothingExtra(t, r)
	answered(t, r, 1500)
}
