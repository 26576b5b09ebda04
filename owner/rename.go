package owner

import (
	"iter"
	"slices"
)

// renameSlots is how many counters Renamed looks at under one hold of a partition's lock.
const renameSlots = 256

// A Renamer yields the other names that a counter is to be copied to. It is called under a partition's lock.
type Renamer func(*Entry) iter.Seq[[]byte]

// Renamed yields copies of the counters that this node decides for, in chunks of about the given size. Each
// counter has one copy for every name that rename yields. The copies have no IDs yet, and do not count what
// is lent as used.
func (t *Table) Renamed(size int, rename Renamer) iter.Seq[[]Entry] {
	return func(yield func([]Entry) bool) {
		var copies []Entry
		for i := range t.partitions {
			for from, done := uint64(0), false; !done; {
				from, done = t.renameStep(&t.partitions[i], from, rename, &copies)
				if len(copies) < size {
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

// renameStep appends the copies of a partition's next counters. It returns where to go on, or that it is done.
func (t *Table) renameStep(p *partition, from uint64, rename Renamer, copies *[]Entry) (next uint64, done bool) {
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
