package budget

import (
	"math"
	"runtime/debug"
	"testing"

	"github.com/ringlimit/ringlimit/owner"
)

func TestDefaultIsAnEighthWithinBounds(t *testing.T) {
	for limit, want := range map[uint64]int64{
		16 << 20: 4 << 20, 100 << 20: 12 << 20, 128 << 20: 16 << 20, 8 << 30: 1 << 30, 64 << 30: 1 << 30, math.MaxInt64: 1 << 30,
	} {
		if got := defaultWithin(limit); got != want {
			t.Errorf("within %d bytes: %d, want %d", limit, got, want)
		}
	}
}

func TestDefaultFollowsTheRuntimesLimitAndLeavesItAlone(t *testing.T) {
	const limit = 96 << 20
	previous := debug.SetMemoryLimit(limit)
	got := Default()
	if after := debug.SetMemoryLimit(previous); got != 12<<20 || after != limit {
		t.Errorf("the default is %d, and the limit is now %d", got, after)
	}
}

func TestTableWithTheDefaultTakesALargerBackup(t *testing.T) {
	b := ForDefault(64 << 10)
	table := owner.NewTable(owner.Config{Partitions: 1, Memory: b.Table, RestoreMemory: b.Restore})
	table.CountHoldBytes(7 * 64 << 10)
	if table.Overfull() {
		t.Error("the table refuses counters that fit into the process")
	}
	table.CountHoldBytes(2 * 64 << 10)
	if !table.Overfull() {
		t.Error("the table takes counters that do not fit into the process")
	}
}
