package listing

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestCollectorBoundsGarbage(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.GC()
	runtime.KeepAlive(make([]byte, 2*maxGarbage))
	before := garbage()
	new(Collector).Collect()
	if after := garbage(); before < maxGarbage || after >= maxGarbage {
		t.Errorf("the garbage went from %d to %d bytes", before, after)
	}
}
