package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/leakcheck"
)

// TestMain lets this binary also run as the ringlimit command, so that scripts can start real processes and send them
// signals. testscript.Main would do the same, but on Linux it fails without /proc.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "ringlimit" {
		os.Exit(process())
	}
	code, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(code)
}

// runTests runs the tests with a link to this binary in PATH, under the name ringlimit.
func runTests(m *testing.M) (exitCode int, err error) {
	// Most parallel tests wait for other processes, so more of them can run than there are CPUs. The command line is
	// parsed later, and overrides this default.
	if err := flag.Set("test.parallel", strconv.Itoa(max(runtime.GOMAXPROCS(0), 6))); err != nil {
		return 0, err
	}
	binary, err := filepath.Abs(os.Args[0])
	if err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp("", "ringlimit-test-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	if err := os.Symlink(binary, filepath.Join(dir, "ringlimit")); err != nil {
		return 0, err
	}
	path := dir + string(filepath.ListSeparator) + os.Getenv("PATH")
	if err := os.Setenv("PATH", path); err != nil {
		return 0, err
	}
	return leakcheck.Run(m), nil
}
