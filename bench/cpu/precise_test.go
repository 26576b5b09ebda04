package cpu

import (
	"os"
	"testing"
	"time"
)

func TestPrecise(t *testing.T) {
	const rounding = 2 * time.Microsecond // of Self
	before := Self()
	twice, err := Precise(os.Getpid(), os.Getpid())
	if after := Self(); err != nil || twice < 2*before || twice > 2*(after+rounding) {
		t.Errorf("got %v, %v; want twice a time between %v and %v", twice, err, before, after)
	}
	if _, err := Precise(noProcess); err == nil {
		t.Error("a process that does not exist has a clock")
	}
}

func TestSwitches(t *testing.T) {
	before, err := Switches(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Millisecond) // some thread has to block
	if after, err := Switches(os.Getpid()); err != nil || after <= before {
		t.Errorf("%d switches before a sleep, and %d after it, %v", before, after, err)
	}
	if _, err := Switches(noProcess); err == nil {
		t.Error("a process that does not exist has threads")
	}
}

const noProcess = 1 << 23 // above the kernel's highest process ID
