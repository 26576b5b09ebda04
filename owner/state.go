package owner

import "github.com/ringlimit/ringlimit/limit"

// state unpacks a slot. A log's stamps are not copied: they stay in the partition's logs.
func (p *partition) state(s *slot, rule *limit.Rule) (state limit.State) {
	p.read(s, rule, &state)
	return state
}

// read unpacks a slot into a State that is zero. It sets word by word, as write does: to
// copy a State that has just been written takes longer than to decide.
func (p *partition) read(s *slot, rule *limit.Rule, to *limit.State) {
	to.A = s.words[0]
	if rule.Algorithm != limit.SlidingWindowLog {
		to.B, to.C = s.words[1], s.words[2]
		return
	}
	to.B, to.C = int64(uint64(s.words[1])>>32), int64(uint32(s.words[1]))
	to.Log = p.logs.at(block(s.words[2]))
}

// write is the reverse of read. The log itself has to be in the block already.
// B and C of a log are places in it and fit into half a word each.
func (s *slot) write(state *limit.State, rule *limit.Rule, b block) {
	s.words[0] = state.A
	if rule.Algorithm != limit.SlidingWindowLog {
		s.words[1], s.words[2] = state.B, state.C
		return
	}
	s.words[1], s.words[2] = state.B<<32|int64(uint32(state.C)), int64(b)
}

// logOf is the slot's block; the zero block under a rule that keeps no log.
func logOf(s *slot, rule *limit.Rule) block {
	if rule.Algorithm != limit.SlidingWindowLog {
		return 0
	}
	return block(s.words[2])
}

// keep writes a state back into a slot whose log is in block b.
func (p *partition) keep(s *slot, b block, rule *limit.Rule, state *limit.State) {
	if len(state.Log) > b.length() {
		p.limitLog(rule, state, b.length())
	}
	p.store(s, b, rule, state)
}

// limitLog coarsens a log if it has outgrown the block for a log of the given length, and if there is no room for a
// larger block. The count stays exact, but some of it expires later.
func (p *partition) limitLog(rule *limit.Rule, state *limit.State, length int) {
	stamps := blockStamps(length)
	if len(state.Log) > stamps && !p.memory.fits(p.logs.need(len(state.Log)), withinMargin) {
		*state = rule.Coarsen(*state, stamps)
	}
}

// store is like keep, but gives a log the memory that it needs, whatever the bound is.
func (p *partition) store(s *slot, b block, rule *limit.Rule, state *limit.State) {
	if (b != 0 || state.Log != nil) && !same(p.logs.at(b), state.Log) {
		var grown int64
		b, grown = p.replaceLog(s.id, b, state.Log)
		p.memory.add(grown)
	}
	s.write(state, rule, b)
	s.rule |= changed
}

// same reports whether two logs are the same slice.
func same(a, b []limit.Stamp) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

// replaceLog moves a log out of the block it has outgrown, or that no longer
// fits its rule. It returns the new block and by how many bytes the arena grew.
func (p *partition) replaceLog(id ID, old block, log []limit.Stamp) (b block, grown int64) {
	if old != 0 && len(log) > 0 && old.class() == classOf(len(log)) {
		return p.logs.rewrite(old, log), 0
	}
	grown = p.logs.need(len(log))
	b = p.logs.put(id, log) // before the old block goes: log may lie in it
	return b, grown - p.freeLog(old)
}

// freeLog gives a block back and returns the bytes that went with it. The
// counter whose block moved into its place is told.
func (p *partition) freeLog(b block) (released int64) {
	moved, ok, released := p.logs.free(b)
	if ok {
		at, _ := p.find(moved)
		s := at.slot()
		s.words[2] = int64(newBlock(b.index(), block(s.words[2]).length()))
	}
	return released
}
