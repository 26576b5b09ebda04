package main

import (
	"bytes"
	"log/slog"
	"math"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// GOMEMLIMIT is not changed, and the log warns if the counters may take more than it leaves.
// (The scenario memory-cgroup of chaos tests the limit of a cgroup: without it, the kernel
// would kill all nodes.)
func TestLimitMemory(t *testing.T) {
	const limit = 100 << 20
	t.Setenv("GOMEMLIMIT", "100MiB") // the runtime read it when this process started
	old := debug.SetMemoryLimit(limit)
	t.Cleanup(func() { debug.SetMemoryLimit(old) })
	for _, tt := range []struct {
		counters settings.Size
		want     string
	}{
		{limit - overhead, `level=INFO msg="detected a memory limit for this process" limit=100MiB`},
		{limit - overhead + 1<<20, `level=WARN msg="counters may need more memory than this process is allowed; lower --memory or raise the memory limit" memory=69MiB limit=100MiB`},
	} {
		var out bytes.Buffer
		limitMemory(tt.counters, slog.New(slog.NewTextHandler(&out, nil)))
		if !strings.Contains(out.String(), tt.want) {
			t.Errorf("%v: told %q, want %q", &tt.counters, out.String(), tt.want)
		}
		if got := debug.SetMemoryLimit(-1); got != limit {
			t.Errorf("the limit is %d, want %d", got, limit)
		}
	}
	debug.SetMemoryLimit(math.MaxInt64)
	var out bytes.Buffer
	if limitMemory(1<<40, slog.New(slog.NewTextHandler(&out, nil))); out.Len() > 0 {
		t.Errorf("without a limit: told %q", out.String())
	}
}

func TestCollectorIsTunedUnlessGOGCIsSet(t *testing.T) {
	for value, want := range map[string]bool{"": true, "100": false, "off": false} {
		bubble.Test(t, func(t *testing.T) {
			c := command{env: func(name string) (string, bool) { return value, name == "GOGC" }}
			watchesQueue := false
			stop := c.tuneCollector(func() uint64 {
				watchesQueue = true
				return 0
			})
			time.Sleep(time.Minute)
			stop()
			if watchesQueue != want {
				t.Errorf("with GOGC=%q, the queue is watched: %v, want %v", value, watchesQueue, want)
			}
		})
	}
}
