package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// The three words of a slot are the A, B and C of its state, unless its rule keeps a log. Then the last word is the log's
// block. Before a ring come A, and B and C in half a word each. Before a packed log comes its packing.
// A calendar window shares the words with its previous total; see savedtotals.go.

func keepsLog(rule *algorithm.Rule) bool {
	return rule.Algorithm == limit.SlidingWindow || rule.Algorithm == limit.SlidingWindowLog
}

// state unpacks a slot. The state's log belongs to the partition, and is valid until a slot is read or written again.
func (p *partition) state(s *slot, rule *algorithm.Rule) (state algorithm.State) {
	p.read(s, rule, &state)
	return state
}

// read unpacks a slot into a State that is zero. It sets word by word, as write does: to
// copy a State that has just been written takes longer than to decide.
func (p *partition) read(s *slot, rule *algorithm.Rule, to *algorithm.State) {
	if rule.HasTotals() {
		readPeriod(s, to)
		return
	}
	if !keepsLog(rule) {
		to.A, to.B, to.C = s.words[0], s.words[1], s.words[2]
		return
	}
	b := block(s.words[2])
	high, low := s.words[1]>>32, int64(uint32(s.words[1]))
	if b.isPacked() {
		p.logs.unpack(b, packing{oldest: s.words[0], costBits: int(high), stamps: int(low)}, to)
		return
	}
	to.A, to.B, to.C = s.words[0], high, low
	to.Log = p.logs.at(b)
}

// write is the reverse of read. The block b has room for the state's log.
func (p *partition) write(s *slot, rule *algorithm.Rule, state *algorithm.State, b block) {
	switch {
	case rule.HasTotals():
		p.writePeriod(s, state)
	case !keepsLog(rule):
		s.words[0], s.words[1], s.words[2] = state.A, state.B, state.C
	case b.isPacked():
		how, _ := packingOf(state)
		p.writePacked(s, state, b, how)
	case p.isInRing(state, b):
		s.words[0], s.words[1], s.words[2] = state.A, state.B<<32|state.C, int64(b)
	default:
		ring := p.logs.at(b)
		older, newer := stampsOf(state)
		copy(ring, older)
		copy(ring[len(older):], newer)
		s.words[0], s.words[1], s.words[2] = state.A, state.C, int64(b)
	}
}

func (p *partition) writePacked(s *slot, state *algorithm.State, b block, how packing) {
	p.logs.pack(b, how, state)
	s.words[0], s.words[1], s.words[2] = how.oldest, int64(how.costBits)<<32|int64(how.stamps), int64(b)
}

// isInRing reports whether b is a ring, and the state's log is that very memory.
func (p *partition) isInRing(state *algorithm.State, b block) bool {
	return b.class() >= firstRing && len(state.Log) == b.capacity() && &state.Log[0] == &p.logs.at(b)[0]
}

// logOf is the slot's block; the zero block under a rule that keeps no log.
func logOf(s *slot, rule *algorithm.Rule) block {
	if !keepsLog(rule) {
		return 0
	}
	return block(s.words[2])
}

// keep writes a state back into a slot whose log is in block b. If the log has outgrown b and memory is short, the log is
// shortened.
func (p *partition) keep(s *slot, b block, rule *algorithm.Rule, state *algorithm.State) {
	if b.isPacked() && len(state.Log) > 0 { // the usual check of a log needs no other block
		if how, ok := packingOf(state); ok && packedShape(how.stamps).class() == b.class() {
			p.writePacked(s, state, b, how)
			s.rule |= changed
			return
		}
	}
	if state.Log != nil && !p.isInRing(state, b) {
		p.limitLog(rule, state, b)
	}
	p.store(s, b, rule, state)
}

// store is like keep, but gives a log the memory that it needs, whatever the bound is.
func (p *partition) store(s *slot, b block, rule *algorithm.Rule, state *algorithm.State) {
	s.rule |= changed
	if b == 0 && state.Log == nil || p.isInRing(state, b) {
		p.write(s, rule, state, b)
		return
	}
	shape := shapeOf(state)
	if shape.class() == b.class() {
		p.write(s, rule, state, b)
		return
	}
	grown := p.logs.need(shape)
	p.write(s, rule, state, p.logs.allocate(s.id, shape))
	p.memory.add(grown - p.freeLog(b))
}

// freeLog gives a block back and returns the bytes that went with it. The
// counter whose block moved into its place is told.
func (p *partition) freeLog(b block) (released int64) {
	moved, ok, released := p.logs.free(b)
	if ok {
		at, _ := p.find(moved)
		at.slot().words[2] = int64(b)
	}
	return released
}
