// Package budget divides a node's memory setting among the parts of the node that grow, and works out how much
// room the counter table has to keep for taking over from failed nodes. It also derives the default setting of an
// embedded node from the memory of its process.
package budget

import "github.com/ringlimit/ringlimit/owner"

// A Budget has the bytes that each part of a node may use.
type Budget struct {
	Table      int64 // counters, replicas and holds; existing counters may exceed it by a sixteenth
	HoldRoom   int64 // what holds may take in addition to a full Table
	Restore    int64 // how far a backup may fill the table, if that is more than Table
	Fallback   int64 // the counters of on_failure: local
	Overflow   int64 // those of its counters for which Fallback has no room
	Reports    int64 // reports of requests that on_failure has allowed
	DiskCopies int64 // counters that were handed off before they were written

	// DenyCacheSize is the number of entries in the deny cache. That cache and its companions are not part of the
	// memory setting, but shrink with it, because together they take about 700 bytes for each entry.
	DenyCacheSize int
}

// minPart keeps the small parts useful in a node with very little memory.
const minPart = 1 << 20

// maxHoldRoom is enough for a few thousand concurrent requests.
const maxHoldRoom = 4 << 20

// The caches of denials have their full size from 64 MiB on.
const (
	bytesPerDenial = 4 << 10
	minDenials     = 2 << 10
	maxDenials     = 16 << 10
)

// Divide divides the memory setting.
func Divide(memory int64) Budget {
	return Budget{
		Table:      memory - memory/6,
		HoldRoom:   min(memory/4, maxHoldRoom),
		Fallback:   max(memory/16, minPart),
		Overflow:   max(memory/32, minPart),
		Reports:    max(memory/32, minPart),
		DiskCopies: max(memory/32, minPart),

		DenyCacheSize: int(min(max(memory/bytesPerDenial, minDenials), maxDenials)),
	}
}

// ForDefault returns the budget of a node whose memory is the result of [Default]. Such a node may use more of its
// process's memory to avoid losing usage: for reports during an outage, and for the counters of a backup.
func ForDefault(memory int64) Budget {
	b := Divide(memory)
	largest := Divide(owner.DefaultMemory)
	b.Reports = max(b.Reports, min(memory/4, largest.Reports))
	if memory < owner.DefaultMemory {
		b.Restore = min(guestShare*memory, largest.Table)
	}
	return b
}

// ForForwarder returns the budget of a node that owns no counters. Its table has only holds, which take at most half
// of it, so reports get the rest, up to 32 MiB.
func (b Budget) ForForwarder() Budget {
	b.Reports = max(b.Reports, min(b.Reports+b.Table/2, 32<<20))
	return b
}
