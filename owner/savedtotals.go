package owner

import "github.com/ringlimit/ringlimit/internal/algorithm"

// A calendar counter saves its total in its own slot, as an [algorithm.PackedPeriod]. The rare total that does not fit
// spills into a map: one with a huge count, or one whose period no longer lines up with the counter's.

// totalBytes is the size of an entry of partition.totals, in a map that has just grown.
const totalBytes = 112

// period returns the words of a slot whose rule has totals.
func (s *slot) period() *algorithm.PackedPeriod { return (*algorithm.PackedPeriod)(&s.words) }

// savedTotal returns what setTotal has saved, however long ago. The counter's rule must have totals.
func (p *partition) savedTotal(s *slot) algorithm.Total {
	total := s.period().Total()
	if total.Exists() {
		return total
	}
	return p.totals.m[s.id]
}

// setTotal replaces a counter's saved total. The counter's rule must have totals.
func (p *partition) setTotal(s *slot, total algorithm.Total) {
	var state algorithm.State
	readPeriod(s, &state)
	p.packPeriod(s, &state, total)
}

func readPeriod(s *slot, to *algorithm.State) {
	to.A, to.B = s.period().Window()
	to.C = s.period().Count()
}

// writePeriod replaces the state of a calendar counter, and keeps its saved total.
func (p *partition) writePeriod(s *slot, state *algorithm.State) {
	if !s.period().Recount(state) {
		p.packPeriod(s, state, p.savedTotal(s))
	}
}

func (p *partition) packPeriod(s *slot, state *algorithm.State, total algorithm.Total) {
	packed, fits := algorithm.PackPeriod(state, total)
	s.words = packed
	if fits {
		total = algorithm.Total{}
	}
	p.setSpilledTotal(s.id, total)
}

// setSpilledTotal replaces a counter's entry in the map. The bound on memory does not apply, as the counter exists.
func (p *partition) setSpilledTotal(id ID, total algorithm.Total) {
	before := len(p.totals.m)
	if total.Exists() {
		p.totals.set(id, total)
	} else if before > 0 {
		p.totals.delete(id)
	}
	p.memory.add(int64(len(p.totals.m)-before) * totalBytes)
}

func (p *partition) dropSpilledTotals() {
	p.memory.add(-int64(len(p.totals.m)) * totalBytes)
	p.totals.clear()
}
