package cpu

import (
	"os"
	"testing"
)

func TestAllocations(t *testing.T) {
	before := Allocations()
	kept := make([]*[64]byte, 10_000)
	for i := range kept {
		kept[i] = new([64]byte)
	}
	if n := Allocations() - before; n < 9_000 || n > 1_000_000 {
		t.Errorf("10,000 allocations are %d", n)
	}
	if kept[0] == nil {
		t.Error("nothing is kept")
	}
}

func TestMemory(t *testing.T) {
	if got, err := Memory(os.Getpid()); err != nil || got < 1<<20 || got > 1<<32 {
		t.Errorf("%d bytes, %v", got, err)
	}
	if _, err := Memory(-1); err == nil {
		t.Error("a process that does not exist has memory")
	}
}
