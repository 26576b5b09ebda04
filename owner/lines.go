package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Two copies of a counter that were charged apart must be added up, and two copies of one history must not. So a holder
// enters each request under a Line, and a merge raises the counter to the sum of the largest copy of each line.
//
// A request is entered under one line at most, so that sum never has a request twice. Two lines with the same number, or
// a request without a line, only make the sum too low. The stricter copy then wins. DESIGN.md has the details.

// A Line says where usage was counted. The zero Line means that this is not known.
type Line uint16

const (
	noLine  Line = 0
	maxLine Line = branched - 1
	// branched stands in the slot of a counter that has a branching.
	branched Line = 1<<12 - 1
)

// NewLine makes a line of a random number.
func NewLine(random uint64) Line { return Line(random%uint64(maxLine)) + 1 }

// The 12 bits of a slot's line are the highest 8 bits of its name, and 4 bits of its label.
const (
	nameBits       = 24
	nameMask       = 1<<nameBits - 1
	lineBitsInName = 32 - nameBits
)

// nameAt returns where the counter's name lies in its segment.
func (s *slot) nameAt() uint32 { return s.name & nameMask }

func (s *slot) setNameAt(offset uint32) { s.name = s.name&^nameMask | offset }

func (s *slot) line() Line {
	high := Line(s.rule & lineFlags >> lineShift)
	return high<<lineBitsInName | Line(s.name>>nameBits)
}

func (s *slot) setLine(l Line) {
	s.name = s.nameAt() | uint32(l)<<nameBits
	s.rule = s.rule&^lineFlags | label(l>>lineBitsInName)<<lineShift
}

// BeginLine gives a partition the line for its new counters. If another node may be deciding for the partition too, apart
// is true, and the existing counters also continue on the new line.
func (t *Table) BeginLine(partition int, line Line, apart bool) {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	p.line = line
	p.apart = apart || t.countsApart.Load()
}

// CountApart tells the table of a lone node whether another process is deciding for its counters too, as in an overlapping
// restart. Call it before that process's counters are merged.
func (t *Table) CountApart(apart bool) {
	t.countsApart.Store(apart)
	for i := range t.partitions {
		p := &t.partitions[i]
		p.mu.Lock()
		p.apart = apart
		p.mu.Unlock()
	}
}

// hasLines reports whether the counters of a rule are added up. Regions add up a global limit by their own means.
func hasLines(rule *algorithm.Rule) bool {
	return rule.Scope != limit.ScopeGlobal && rule.Algorithm != limit.Concurrency
}

// lineFor returns the line of a new counter.
func (p *partition) lineFor(rule *algorithm.Rule) Line {
	if !hasLines(rule) {
		return noLine
	}
	return p.line
}

// ownLine returns the line on which the holder continues a counter.
func (p *partition) ownLine(s *slot) Line {
	line := s.line()
	if line == branched {
		line = p.branchings.m[s.id].own
	}
	if p.apart || line == noLine {
		return p.line
	}
	return line
}

// continuesLine reports whether a check needs to change nothing but the counter's state. That is so for nearly all checks.
func (p *partition) continuesLine(s *slot) bool {
	line := s.line()
	return line == p.line || !p.apart && line != noLine && line != branched
}

// reportLine returns the line of a fallback report. It belongs to the sender, so a report that reaches two holders is in
// one line. A report has no line if an owner may have counted its requests without answering.
func reportLine(report algorithm.HoldRef) Line {
	if report.Kind != algorithm.Guess {
		return noLine
	}
	return NewLine(report.Requester)
}
