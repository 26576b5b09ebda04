package bubble

import (
	"bytes"
	"runtime"
)

// Goroutines returns how many goroutines exist in bubbles.
//
// Tests cannot rely on [runtime.NumGoroutine], because it also counts goroutines that have ended while the garbage
// collector is freeing their stacks.
func Goroutines() int {
	for size := 64 << 10; ; size *= 2 {
		stacks := make([]byte, size)
		n := runtime.Stack(stacks, true)
		if n < size {
			// Each stack has a heading such as "goroutine 7 [running, synctest bubble 1]:".
			return bytes.Count(stacks[:n], []byte(", synctest bubble "))
		}
	}
}
