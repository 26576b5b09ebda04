package owner

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

func TestHasRoomFor(t *testing.T) {
	tab := holding(Config{Partitions: 4, Memory: 64 << 10})
	rule := mustRule(t, per(3, time.Hour, limit.FixedWindow))
	for i := 0; tab.memory.used.Load() < 32<<10; i++ {
		decide(t, tab, start, on(tab, key(i), rule))
	}
	if !tab.HasRoomFor(4) || tab.HasRoomFor(8) {
		t.Errorf("a half-full table has room for its own partitions: %v, and for twice as many: %v", tab.HasRoomFor(4), tab.HasRoomFor(8))
	}
	tab.SetReserve(Reserve{Unusable: 0.5})
	if tab.HasRoomFor(4) {
		t.Error("the partitions fit into half of the memory, with room to spare")
	}
}

func TestRecordsOfAliasesLeaveRoomForCounters(t *testing.T) {
	tab := holding(Config{Partitions: 1, Memory: 1 << 20})
	rule := mustRule(t, per(3, time.Hour, limit.FixedWindow))
	var v limit.Verdict
	var err error
	for i := 0; err == nil; i++ {
		record := on(tab, counter.CurrentAlias+key(i), rule)
		err = tab.Decide(start, record, &v)
	}
	if refused := tab.refused.Load(); refused != 0 {
		t.Errorf("%d records count as refused counters", refused)
	}
	for i := range 100 {
		decide(t, tab, start, on(tab, key(i), rule))
	}
}

func TestTheFirstPartitionsDoNotMakeTheTableLookFull(t *testing.T) {
	tab := holding(Config{Partitions: 1, Memory: 64 << 10})
	rule := mustRule(t, per(3, time.Hour, limit.FixedWindow))
	for i := 0; tab.memory.used.Load() < 4<<10; i++ {
		decide(t, tab, start, on(tab, key(i), rule))
	}
	tab.SetReserve(Reserve{Owned: 512, Most: 1024})
	if !tab.HasRoomFor(256) {
		t.Error("one partition of 512 has decided the estimate")
	}
}
