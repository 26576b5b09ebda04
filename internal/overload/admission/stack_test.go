package admission

import (
	"testing"
	"unsafe"
)

// useStack occupies about the given number of KiB of stack.
//
//go:noinline
func useStack(kib int) byte {
	var frame [1 << 10]byte
	if kib > 1 {
		frame[kib] = useStack(kib - 1)
	}
	return frame[kib/2]
}

// This test fails if the compiler removes the large frame. A local variable moves whenever its stack is copied.
func TestAGrownStackIsNotCopiedDuringACheck(t *testing.T) {
	moved := make(chan bool)
	go func() {
		var local byte
		GrowStack()
		before := uintptr(unsafe.Pointer(&local))
		useStack(10)
		moved <- uintptr(unsafe.Pointer(&local)) != before
	}()
	if <-moved {
		t.Error("the stack was copied when 10 KiB of it were used")
	}
}
