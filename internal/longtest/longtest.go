// Package longtest keeps slow tests out of go test ./..., and runs them when the flag -long is given.
//
// The long step of .ci/run finds these tests by searching the source for calls of Skip and Size. So call both
// directly from a Test function or from a function literal inside it. The step fails if a helper calls them.
package longtest

import (
	"flag"
	"testing"
)

var long = flag.Bool("long", false, "also run the long tests, and use the larger sizes")

// Skip skips the test unless -long is given or the race detector is on. A test that is marked as long therefore
// stays in the race step of .ci/run, which has its own list of tests to leave out.
func Skip(tb testing.TB) {
	tb.Helper()
	if !*long && !raceEnabled {
		tb.Skip("a long test; run it with -long")
	}
}

// Size returns large if -long is given, and small otherwise. Use it for a number of seeds, or a list of cases.
func Size[T any](small, large T) T {
	if *long {
		return large
	}
	return small
}
