package limiter

import (
	"runtime/debug"
	"testing"
)

func TestMemoryFollowsTheProcessUnlessItIsSet(t *testing.T) {
	previous := debug.SetMemoryLimit(512 << 20)
	defer debug.SetMemoryLimit(previous)
	for want, environ := range map[int64][]string{64 << 20: nil, 1 << 30: {"RINGLIMIT_MEMORY=1GiB"}} {
		rl := mustOpen(t, environ...)
		if got := rl.embedded.node.Status(t.Context()).Nodes[0].MaxBytes; got > want || got < want*3/4 {
			t.Errorf("with %q, counters may take %d bytes, want most of %d", environ, got, want)
		}
	}
}
