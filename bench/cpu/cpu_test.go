package cpu

import (
	"os"
	"testing"
)

func TestMemory(t *testing.T) {
	if got, err := Memory(os.Getpid()); err != nil || got < 1<<20 || got > 1<<32 {
		t.Errorf("%d bytes, %v", got, err)
	}
	if _, err := Memory(-1); err == nil {
		t.Error("a process that does not exist has memory")
	}
}
