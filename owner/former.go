package owner

import "iter"

// Former holds the counters that a table had under its previous seed, until they are hashed again.
// Their memory stays accounted to the table. It is not safe for concurrent use.
type Former struct {
	table      *Table
	partitions []partition
}

// Detach takes all counters out of the table and puts every partition in phase None. It copies no
// counter, so it is quick for a table of any size. A concurrent charge is either in the result or
// refused with ErrNotHolder. The caller has to consume Former.Drain, which frees the memory.
func (t *Table) Detach() *Former {
	former := &Former{table: t, partitions: make([]partition, len(t.partitions))}
	for i := range t.partitions {
		from, to := &t.partitions[i], &former.partitions[i]
		from.mu.Lock()
		t.tallies().changePhase(from, None)
		to.phase, from.phase = from.phase, None
		from.memory.setPhase(None)
		to.marks, to.totals, to.branchings = from.marks, from.totals, from.branchings
		from.marks.clear()
		from.totals.clear()
		from.branchings.clear()
		to.tombstoneBytes, from.tombstoneBytes = from.tombstoneBytes, 0
		t.dropAllPastLoans(from)
		t.dropHolds(from)
		t.dropClaims(from)
		from.reports.clear(&from.memory)
		to.dir.Store(from.dir.Load())
		to.used, to.logs, to.loans = from.used, from.logs, from.loans
		from.clear()
		to.memory = from.memory
		from.memory.bytes = 0
		from.floor, from.fullUntil = 0, 0
		from.mu.Unlock()
	}
	return former
}

// Drain yields the counters as of now, in chunks of about the given size and with their old IDs. It
// frees each partition after its last chunk, so moving the counters needs little extra memory.
func (f *Former) Drain(now int64, size int) iter.Seq[[]Entry] {
	return func(yield func([]Entry) bool) {
		wanted := true
		for i := range f.partitions {
			p := &f.partitions[i]
			for from, done := Cursor(0), false; wanted && !done; {
				var entries []Entry
				entries, from, done = f.table.exportChunk(p, now, from, size)
				if p.phase == Holding || p.phase == Released {
					for k := range entries {
						entries[k].Origin = Firsthand
					}
				}
				wanted = len(entries) == 0 || yield(entries)
			}
			f.table.dropMarks(p)
			p.dropSpilledTotals()
			f.table.dropBranchings(p)
			f.table.forget(p.clear())
		}
	}
}
