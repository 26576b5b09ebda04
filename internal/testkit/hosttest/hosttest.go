// Package hosttest skips tests that need a feature of Linux. It looks for the feature rather than at the name of the
// operating system, because a sandbox on Linux may lack the feature too.
package hosttest

import (
	"net"
	"os"
	"testing"
)

// NeedProc skips the test unless /proc describes the running processes.
func NeedProc(tb testing.TB) {
	tb.Helper()
	if _, err := os.Stat("/proc/self/status"); err != nil {
		tb.Skipf("needs the /proc file system of Linux: %v", err)
	}
}

// NeedLoopbackRange skips the test unless it can listen on all of 127.0.0.0/8. macOS has only 127.0.0.1.
func NeedLoopbackRange(tb testing.TB) {
	tb.Helper()
	listener, err := net.Listen("tcp", "127.1.2.3:0")
	if err != nil {
		tb.Skipf("needs loopback addresses other than 127.0.0.1, as on Linux: %v", err)
	}
	listener.Close()
}
