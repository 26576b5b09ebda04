// Package leakcheck finds goroutines that the tests of a package have left behind, if those tests gossip in
// real time.
//
// memberlist's Shutdown does not end a probe that is under way. The probe waits for its answer for up to a
// few seconds, which is longer than goleak waits for a goroutine to end.
package leakcheck

import (
	"bytes"
	"fmt"
	"os"
	"runtime/pprof"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// longestProbe is longer than any probe of memberlist takes.
const longestProbe = 10 * time.Second

// dateUpdater is the goroutine that keeps fasthttp's Date header current. A process has one, and it never ends.
const dateUpdater = "github.com/valyala/fasthttp.updateServerDate.func1"

// Run runs the tests and returns their exit code. It fails if a goroutine remains after the last probe has ended.
func Run(m *testing.M) int {
	if code := m.Run(); code != 0 {
		return code
	}
	awaitProbes()
	if err := goleak.Find(goleak.IgnoreAnyFunction(dateUpdater)); err != nil {
		fmt.Fprintln(os.Stderr, "goroutines are left:", err)
		return 1
	}
	return 0
}

func awaitProbes() {
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.Now().Add(longestProbe)
	for probing() && time.Now().Before(deadline) {
		<-ticker.C
	}
}

func probing() bool {
	var stacks bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
	return bytes.Contains(stacks.Bytes(), []byte("memberlist.(*Memberlist).probeNode"))
}
