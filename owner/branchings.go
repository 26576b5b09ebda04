package owner

import (
	"unsafe"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// Branchings lie in a map beside the counters. A check looks at the map only if its counter's slot says so.

const (
	branchDivisor = 16 // branchings get at most this part of the memory

	branchingBytes = 112 // including an entry of the map
	branchBytes    = int64(unsafe.Sizeof(branch{}))
	// usualBranchingBytes is the size of a branching with two branches and no log.
	usualBranchingBytes = branchingBytes + 2*branchBytes
)

func (b *branching) size() int64 {
	bytes := branchingBytes + int64(cap(b.branches))*branchBytes
	for i := range b.branches {
		bytes += int64(cap(b.branches[i].state.Log)) * int64(unsafe.Sizeof(algorithm.Stamp{}))
	}
	return bytes
}

// branchingOf returns the branching of a counter. If the counter has none, the result says what the slot implies, and is
// not stored.
func (t *Table) branchingOf(p *partition, s *slot, now int64) *branching {
	if s.line() == branched {
		return p.branchings.m[s.id]
	}
	rule := t.rules.at(s.rule.number())
	return impliedBranching(rule, p.state(s, rule), p.mark(s.id, now), s.line(), now)
}

// keepBranching makes b the branching of a counter, unless the slot can say the same or there is no room.
func (t *Table) keepBranching(p *partition, s *slot, now int64, b *branching) {
	b.prune(now)
	isMarked := !p.mark(s.id, now).Gone(now) // a slot would ascribe all refunds of the mark to its line
	switch {
	case !b.hasLines():
		t.forgetLines(p, s)
	case !isMarked && b.isOneLine(p.state(s, b.rule), now):
		t.forgetLines(p, s)
		s.setLine(b.branches[0].line)
	default:
		t.storeBranching(p, s, b)
	}
}

func (t *Table) hasRoomForBranches(bytes int64) bool {
	return t.branchBytes.Load()+bytes <= t.memory.max/branchDivisor && !t.memory.tight()
}

// storeBranching makes b the branching of a counter. Without room, the counter loses its lines.
func (t *Table) storeBranching(p *partition, s *slot, b *branching) {
	grown := b.size() - b.bytes
	if grown == 0 {
		return
	}
	if grown > 0 && !t.hasRoomForBranches(grown) {
		t.forgetLines(p, s)
		return
	}
	p.branchings.set(s.id, b)
	s.setLine(branched)
	t.countBranchBytes(p, b, grown)
}

func (t *Table) countBranchBytes(p *partition, b *branching, more int64) {
	b.bytes += more
	t.branchBytes.Add(more)
	p.memory.add(more)
}

// forgetLines is always safe. Merges then keep the stricter copy of the counter.
func (t *Table) forgetLines(p *partition, s *slot) {
	if s.line() == branched {
		b := p.branchings.m[s.id]
		t.countBranchBytes(p, b, -b.bytes)
		p.branchings.delete(s.id)
	}
	s.setLine(noLine)
}

// dropBranchings is for a partition whose counters are dropped.
func (t *Table) dropBranchings(p *partition) {
	for _, b := range p.branchings.m {
		t.countBranchBytes(p, b, -b.bytes)
	}
	p.branchings.clear()
}

// sweepBranching gives back the memory of expired branches.
func (t *Table) sweepBranching(p *partition, s *slot, now int64) {
	if s.line() == branched {
		t.keepBranching(p, s, now, p.branchings.m[s.id])
	}
}

// carryLines is called when a counter gets another rule.
func (t *Table) carryLines(p *partition, s *slot, now int64, to *algorithm.Rule) {
	switch {
	case !hasLines(to):
		t.forgetLines(p, s)
	case s.line() == branched:
		b := p.branchings.m[s.id]
		b.carry(to, now)
		t.storeBranching(p, s, b)
	}
}
