package owner

import (
	"iter"
	"runtime"
	"slices"
	"time"
)

// renameSlots is how many counters Renamed reads before it unlocks the partition.
const renameSlots = 256

// renameDelay is how long a copy waits for its chunk to fill. A copy's times are relative, so a late copy
// would move its usage into a later window. It would also lack the refunds that were made meanwhile.
const renameDelay = int64(20 * time.Millisecond)

// A Renamer yields the new names for a counter's copies. It is called while the partition is locked.
type Renamer func(*Entry) iter.Seq[[]byte]

// Renamed yields copies of the counters that this node owns, in chunks of up to about the given size. Each
// counter has one copy for every name that rename yields. The copies have no IDs yet, and do not count leased
// units as used.
func (t *Table) Renamed(size int, rename Renamer) iter.Seq[[]Entry] {
	return func(yield func([]Entry) bool) {
		var copies []Entry
		var began int64
		for i := range t.partitions {
			for from, done := uint64(0), false; !done; {
				if len(copies) == 0 {
					began = t.now()
				}
				from, done = t.renameStep(&t.partitions[i], from, rename, &copies)
				overdue := len(copies) > 0 && t.now()-began >= renameDelay
				if len(copies) < size && !overdue {
					continue
				}
				if !yield(copies) {
					return
				}
				copies = nil
			}
		}
		if len(copies) > 0 {
			yield(copies)
		}
	}
}

// renameStep appends the copies of a partition's next counters. It returns the position to continue from.
func (t *Table) renameStep(p *partition, from uint64, rename Renamer, copies *[]Entry) (next uint64, done bool) {
	if from > 0 {
		runtime.Gosched() // checks that wait for the lock go first
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Holding {
		return 0, true
	}
	now := max(t.now(), p.floor)
	looked, stamps := 0, 0
	return p.walk(from, func(seg *segment, s *slot) bool {
		if e, used := t.export(p, now, seg, s); used {
			if e.Held > 0 {
				e.State = e.Rule.Ship(p.state(s, e.Rule), now)
			}
			for name := range rename(&e) {
				state := e.State
				state.Log = slices.Clone(state.Log)
				*copies = append(*copies, Entry{Name: name, Rule: e.Rule, State: state, Mark: e.Mark})
			}
			stamps += len(e.State.Log)
		}
		looked++
		return looked < renameSlots && stamps < exportStamps
	})
}
