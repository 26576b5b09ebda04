package budget

import (
	"math"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/ringlimit/ringlimit/owner"
)

const (
	// An embedded node gets 1/guestShare of the process's memory. It does not tune the garbage collector, which by
	// default lets the heap grow to twice what is in use. With its caches, a full node takes about a third of a small
	// container, and a quarter of a large one.
	guestShare = 8
	// minDefault has room for a few thousand counters.
	minDefault = 4 << 20
)

// Default returns the memory setting of a node that lives in another program. It is a whole number of MiB.
func Default() int64 { return defaultWithin(processLimit()) }

func defaultWithin(limit uint64) int64 {
	memory := min(max(limit/guestShare, minDefault), owner.DefaultMemory)
	return int64(memory >> 20 << 20)
}

// processLimit returns the lowest of GOMEMLIMIT, the limits of the process's cgroup and its visible parents, and the
// machine's memory. The machine matters where a container cannot see its limit, or is a virtual machine of its own.
func processLimit() uint64 {
	const onlyRead = -1
	lowest := uint64(math.MaxInt64)
	if limit := debug.SetMemoryLimit(onlyRead); limit > 0 {
		lowest = uint64(limit)
	}
	for _, read := range []memlimit.Provider{memlimit.FromCgroup, memlimit.FromSystem} {
		if limit, err := read(); err == nil { // an error means that there is no limit, or that it cannot be known
			lowest = min(lowest, limit)
		}
	}
	return lowest
}
