// Package longtest keeps slow tests out of go test ./..., and runs them when the flag -long is given.
//
// The long step of .ci/run finds these tests by searching the source for calls of this package. So make the calls
// directly from a Test function or from a function literal inside it. The step fails if a helper calls them.
package longtest

import (
	"flag"
	"strconv"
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

// Sample returns all cases if -long is given. Otherwise it returns every nth case, starting with the first.
func Sample[T any](n int, cases []T) []T {
	if *long {
		return cases
	}
	var sample []T
	for i := 0; i < len(cases); i += n {
		sample = append(sample, cases[i])
	}
	return sample
}

// Checks makes rapid.Check try only n inputs in this test, unless -long or -rapid.checks is given or the race
// detector is on. It changes a flag of the whole process, so a parallel test must not call it.
func Checks(tb testing.TB, n int) {
	tb.Helper()
	checks := flag.Lookup("rapid.checks")
	if *long || raceEnabled || checks.Value.String() != checks.DefValue {
		return
	}
	set := func(value string) {
		if err := checks.Value.Set(value); err != nil {
			tb.Fatal(err)
		}
	}
	set(strconv.Itoa(n))
	tb.Cleanup(func() { set(checks.DefValue) })
}
