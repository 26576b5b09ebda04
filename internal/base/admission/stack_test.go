package admission

import (
	"runtime"
	"runtime/metrics"
	"testing"

	"github.com/ringlimit/ringlimit/internal/bubble"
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
		samples := []metrics.Sample{{Name: "/gc/stack/starting-size:bytes"}}
		metrics.Read(samples)
		if size := samples[0].Value.Uint64(); size <= stackReserve {
			t.Errorf("new stacks have %d bytes, want more than %d", size, stackReserve)
		}
		for _, result := range results {
			<-result
		}
	})
}
