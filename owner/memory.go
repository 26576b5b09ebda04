package owner

import "sync/atomic"

// marginDivisor divides the bound on memory. Clients that have a counter or a hold may exceed the bound by this part,
// so that a flood of new counters does not harm them. Half of the margin is only for holds.
const marginDivisor = 16

// admission says how much memory something may take.
type admission uint8

const (
	withinBound  admission = iota // a new counter, which can be refused
	withinMargin                  // usage that has been allowed already
	beyondBound                   // a counter that another node has counted, and that a refusal would lose
	belowBound                    // a longer log, which has to leave room for new counters
)

// memory counts the bytes of a table against a bound.
//
// A table cannot refuse the counters that it takes over from a failed node. So the bound applies to what the table
// would need then. Names are hashed evenly, so the partitions that the table holds are a sample of all others.
type memory struct {
	max        int64
	holdRoom   int64 // see Config.HoldRoom
	restoreMax int64 // see Config.RestoreMemory
	used       atomic.Int64

	// These are parts of used.
	held      atomic.Int64 // holds
	tallied   atomic.Int64 // tallies
	rules     atomic.Int64 // the rules that counters use
	reportIDs atomic.Int64 // how many reports the counters remember
	sampled   atomic.Int64 // the partitions in phase Holding, without their holds and tallies

	samples atomic.Int64 // how many partitions are in phase Holding
	reserve atomic.Pointer[Reserve]
}

// A Reserve says for how many partitions a table has to keep room. The zero Reserve keeps no room.
type Reserve struct {
	Owned int // about how many partitions the table holds when no handoff is under way
	Most  int // how many partitions it may have after a failure, including replicas
	// Unusable is the part of the table's memory that the owner with the least memory lacks. Most allows for it already.
	Unusable float64
}

// SetReserve makes the table refuse new counters that would not fit if it had r.Most partitions.
func (t *Table) SetReserve(r Reserve) { t.memory.reserve.Store(&r) }

// Overfull reports whether counters from elsewhere have taken the table beyond its memory limit.
func (t *Table) Overfull() bool {
	m := &t.memory
	return m.committed() > m.limit(withinMargin) && m.used.Load() >= m.restoreMax
}

// afterFailure returns how many bytes the table would need after a failure, if the partitions that it holds had so
// many bytes more.
func (m *memory) afterFailure(more int64) int64 {
	r := m.reserve.Load()
	if r == nil {
		return 0
	}
	// Early in a handoff the sample is so small that a single long log would make the table look full.
	samples := max(m.samples.Load(), int64(r.Owned)/4, 1)
	return m.withRules((m.sampled.Load()+more)*int64(r.Most)/samples) + m.held.Load() + m.tallied.Load()
}

// withRules returns how many bytes counters of the given size would take together with their rules, if they had as
// many different rules as the table's present counters.
func (m *memory) withRules(counters int64) int64 {
	rules := m.rules.Load()
	if rules <= 0 {
		return counters
	}
	present := max(m.used.Load()-rules-m.held.Load()-m.tallied.Load(), m.sampled.Load(), 1)
	return counters + int64(float64(rules)*float64(counters)/float64(present))
}

// committed returns how many bytes are used, or are kept free for a failure.
func (m *memory) committed() int64 { return max(m.used.Load(), m.afterFailure(0)) }

// limit returns how many bytes may be committed with any admission but beyondBound.
func (m *memory) limit(may admission) int64 {
	switch may {
	case withinMargin:
		return m.max + m.max/marginDivisor/2
	case belowBound:
		return m.max - m.max/marginDivisor/2
	}
	return m.max
}

// tight reports whether less than an eighth of the memory is left.
func (m *memory) tight() bool { return m.committed() > m.max-m.max/8 }

// usage returns how many bytes are used, and how many will be used when the table is full.
func (m *memory) usage() (used, full int64) {
	used = m.used.Load()
	needed := m.afterFailure(0)
	if needed <= used {
		return used, m.max
	}
	return used, int64(float64(m.max) * float64(used) / float64(needed))
}

// add counts n bytes whatever the bound is, or gives them back if n is negative.
func (m *memory) add(n int64) {
	if n != 0 {
		m.used.Add(n)
	}
}

// A footprint is one partition's part of a table's memory. It is guarded by the partition's lock.
type footprint struct {
	table   *memory
	bytes   int64
	sampled bool // the partition is in phase Holding
}

// setPhase adds the partition to the table's sample, or takes it out. The order of the steps keeps other goroutines
// from seeing too many bytes for each partition.
func (f *footprint) setPhase(ph Phase) {
	switch {
	case ph == Holding && !f.sampled:
		f.table.samples.Add(1)
		f.table.sampled.Add(f.bytes)
	case ph != Holding && f.sampled:
		f.table.sampled.Add(-f.bytes)
		f.table.samples.Add(-1)
	}
	f.sampled = ph == Holding
}

// add counts n bytes whatever the bound is, or gives them back if n is negative.
func (f *footprint) add(n int64) {
	if n == 0 {
		return
	}
	f.bytes += n
	f.table.used.Add(n)
	if f.sampled {
		f.table.sampled.Add(n)
	}
}

// fits reports whether the partition may take n more bytes.
func (f *footprint) fits(n int64, may admission) bool {
	if n <= 0 || may == beyondBound {
		return true
	}
	limit := f.table.limit(may)
	return f.table.used.Load()+n <= limit && (!f.sampled || f.table.afterFailure(n) <= limit)
}

// reserve takes n bytes if they fit.
func (f *footprint) reserve(n int64, may admission) bool {
	if !f.fits(n, may) {
		return false
	}
	f.add(n)
	if n > 0 && may != beyondBound && f.table.used.Load() > f.table.limit(may) { // another partition was faster
		f.add(-n)
		return false
	}
	return true
}
