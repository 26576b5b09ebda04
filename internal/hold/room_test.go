package hold

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

func TestOneCounterHasRoomForAHundredThousandHoldsInTheDefaultMemory(t *testing.T) {
	f := newFixture()
	table := owner.NewTable(owner.Config{Partitions: 1})
	f.cfg.Memory = table
	call := take("everyone", slots, 1)
	for f.HasRoom(&call) {
		mustBegin(t, f.Registry, []owner.Call{call})
	}
	if f.Len() != maxPerCounter {
		t.Errorf("there was room for %d holds", f.Len())
	}
	for i := range 4 * partitions {
		if other := take(fmt.Sprint(i), slots, 1); !f.HasRoom(&other) {
			t.Errorf("counter %d has no room", i)
		}
	}
	call.Hold.Kind = algorithm.Resumed
	if !f.HasRoom(&call) {
		t.Error("a running request has no room")
	}
}

func TestPartsAreCountedAtTheirRealSize(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	const n = 30_000
	f := newFixture()
	table := owner.NewTable(owner.Config{Partitions: 1})
	f.cfg.Memory = table
	before := heap()
	for i := range n {
		mustBegin(t, f.Registry, []owner.Call{take(fmt.Sprintf("%64d", i), slots, 1)})
	}
	actual, counted := (heap()-before)/n, table.Stats().Bytes/n-keptBytes
	t.Logf("a part is counted as %d bytes, and takes %d", counted, actual)
	if counted < actual*9/10 || counted > actual*3/2 {
		t.Error("partBytes is too far off")
	}
	f.eachShard(func(_ int, s *shard) {
		for _, p := range s.parts {
			f.remove(s, p)
		}
		if len(s.counts) != 0 {
			t.Errorf("an empty shard counts the parts of %d counters", len(s.counts))
		}
	})
	if left := table.Stats().Bytes; left != 0 {
		t.Errorf("an empty registry counts %d bytes", left)
	}
}
