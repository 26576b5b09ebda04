package sim

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

const refundDisk = 500 * ms

// refunding is a small cluster whose callers refund and reset. The faults excuse no more than they do without.
func refunding(disk int64, faults ...Fault) func(seed uint64) Config {
	return func(seed uint64) Config {
		return Config{Seed: seed, Nodes: 4, Partitions: 8, Keys: 10, Rate: 300, Disk: disk, Refunds: true, Faults: faults}
	}
}

// None of these events undoes more refunds than a standby may lack.
func TestRefundsLast(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]func(uint64) Config{
		"moves":    refunding(0, Join, Leave, Leave),
		"restarts": refunding(refundDisk, Restart, Restart, Restart),
		"flap":     refunding(0, Flap, Flap, Flap),
		"pause":    refunding(0, Pause),
		"crash":    refunding(refundDisk, Crash),
		"blackout": refunding(refundDisk, blackout{}.happen),
	} {
		t.Run(name, func(t *testing.T) {
			r := each(t, max(1, *seeds/20), config).Refunds
			if r.Refunds == 0 || r.Resets == 0 || len(r.Undone) > 0 {
				t.Errorf("%d refunds and %d resets; undone: %v", r.Refunds, r.Resets, r.Undone)
			}
		})
	}
}

// These events may undo refunds, but marks must not make them lose more charges.
func TestRefundsLoseNoCharges(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for name, config := range map[string]func(uint64) Config{
		"both":   refunding(refundDisk, CrashBoth),
		"late":   refunding(refundDisk, blackout{late: 1}.happen),
		"killed": refunding(refundDisk, blackout{killed: true}.happen),
		"clock":  refunding(refundDisk, blackout{late: 1, back: 4}.happen),
	} {
		t.Run(name, func(t *testing.T) { each(t, max(1, *seeds/20), config) })
	}
}

func TestRefundsConvict(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for seed := range uint64(100) { // about one seed in ten notices
		sound := refunding(0, Pause)(seed + 1)
		sound.Keys = 30
		sound.Limits = []int64{100}
		flawed := sound
		flawed.flaw = stubbornThaw
		if strings.Contains(report(Run(flawed)), "refunded units came back") && len(Run(sound).Broken) == 0 {
			return
		}
	}
	t.Error("no seed notices that a frozen node undoes refunds")
}
