package listing

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// maxGarbage is how many bytes of garbage may pile up while a node reads or serves pages.
	maxGarbage = 32 << 20
	// restFactor is how much longer than a collection the pause after it is. It protects programs that embed a
	// node, and whose own heaps take long to collect.
	restFactor = 3
)

// A Collector bounds the memory that listings take. Left alone, the runtime lets the garbage of their pages grow
// as large as the table of counters. Collecting sooner is cheap, because that table has almost no pointers.
// The zero value is ready to use, and is safe for concurrent use.
type Collector struct {
	mu        sync.Mutex
	restUntil time.Time
}

// Collect runs the garbage collector if there is much garbage. Call it once for each page.
func (c *Collector) Collect() {
	if !c.mu.TryLock() {
		return
	}
	defer c.mu.Unlock()
	began := time.Now()
	if began.Before(c.restUntil) || garbage() < maxGarbage {
		return
	}
	runtime.GC()
	c.restUntil = time.Now().Add(restFactor * time.Since(began))
}

// garbage returns by how many bytes the heap has grown since the last collection.
func garbage() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	all, live := samples[0].Value.Uint64(), samples[1].Value.Uint64()
	return all - min(all, live)
}
