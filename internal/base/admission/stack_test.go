package admission

import (
	"runtime"
	"runtime/metrics"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// This test fails if the compiler removes the reserve, or if Go stops adapting the size of new stacks.
func TestWaitingRequestsEnlargeNewStacks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q, _, _ := fullQueue(t)
		var results []<-chan error
		for range 1000 {
			results = append(results, enter(t.Context(), q))
		}
		runtime.GC()
		samples := []metrics.Sample{{Name: "/gc/stack/starting-size:bytes"}, {Name: "/gc/scan/stack:bytes"}}
		metrics.Read(samples)
		if size := samples[0].Value.Uint64(); size < 4<<10 {
			t.Errorf("new stacks have %d bytes, want at least 4 KiB", size)
		}
		if used := int(samples[1].Value.Uint64()) / len(results); used < 2<<10 {
			t.Errorf("a waiting request uses %d bytes of stack, want at least 2 KiB", used)
		}
		for _, result := range results {
			<-result
		}
	})
}
