package owner

import (
	"github.com/ringlimit/ringlimit/limit"
)

// What holds take on the heap. The figures are those of maps that have just grown, and are therefore half empty.
const (
	holdBytes      = 168 // an entry of requester.running
	sumBytes       = 96  // an entry of holds.sums
	serialsBytes   = 40  // an entry of serials
	requesterBytes = 640 // a requester, with its maps at their smallest
)

// bytesOfHold returns how much memory a hold adds to a counter that has so many other holds.
func bytesOfHold(others int64) int64 {
	if others == 0 {
		return holdBytes + sumBytes
	}
	return holdBytes
}

// CountHoldBytes counts n bytes of holds toward the table's memory, or gives them back if n is negative. The
// requester of a request calls it for its own records.
func (t *Table) CountHoldBytes(n int64) {
	t.memory.add(n)
	t.memory.held.Add(n)
}

func (t *Table) countHolds(p *partition, n int64) {
	p.holds.bytes += n
	t.CountHoldBytes(n)
}

// countRequesters updates the memory that is counted for a partition's requesters and the settled serials that they
// remember.
func (t *Table) countRequesters(p *partition) {
	var bytes int64
	for _, by := range p.holds.requesters {
		bytes += requesterBytes + serialsBytes*int64(len(by.settled[0])+len(by.settled[1]))
	}
	t.countHolds(p, bytes-p.holds.requesterBytes)
	p.holds.requesterBytes = bytes
}

// HasRoomForHold reports whether a counter may have another hold, if it has so many holds of that size already.
//
// A counter's holds may take a quarter of the room that is still free for holds. One counter therefore gets at
// most a fifth of the room. Many large counters get less and less each, and leave some for the small ones.
func (t *Table) HasRoomForHold(holds, size int64) bool {
	return (4*holds+1)*size <= t.memory.freeForHolds()
}

// freeForHolds returns how many more bytes holds may take. They get at most half of the memory. They may use
// the margin or holdRoom, so that a flood of new counters does not deny every hold.
func (m *memory) freeForHolds() int64 {
	held := m.held.Load()
	counters := m.committed() - held
	margin := m.max / marginDivisor
	if counters > m.max+margin { // counters from other nodes have broken the bound already
		return max(margin, m.holdRoom) - held
	}
	return min(m.max/2, max(margin/2, m.holdRoom, m.max+margin-counters)) - held
}

func (t *Table) admitsHold(p *partition, id ID) bool {
	return t.HasRoomForHold(p.holds.sums.m[id].holds, holdBytes)
}

// denyHold makes v the denial of a hold for which there is no room. It is not an error, because an error
// would leave the decision to on_failure.
func denyHold(v *limit.Verdict) {
	v.Allowed, v.Reason, v.Delay = false, limit.TooManyHolds, 0
}
