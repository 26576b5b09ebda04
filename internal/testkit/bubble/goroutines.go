package bubble

import (
	"bytes"
	"runtime"
)

// Goroutines returns how many goroutines exist in the process.
//
// Tests cannot rely on [runtime.NumGoroutine]. While the garbage collector frees the stacks of goroutines that have
// ended, that function counts them too.
func Goroutines() int {
	for size := 64 << 10; ; size *= 2 {
		stacks := make([]byte, size)
		n := runtime.Stack(stacks, true)
		if n < size {
			// A blank line separates each stack from the next.
			return 1 + bytes.Count(stacks[:n], []byte("\n\ngoroutine "))
		}
	}
}
