package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// This file enters a holder's charges and refunds under their lines.

// needsBranching reports whether a counter needs a branching for a change under the given line. A counter without usage
// simply moves to that line.
func (t *Table) needsBranching(p *partition, s *slot, now int64, line Line) bool {
	if s.line() == line || s.line() == branched {
		return s.line() == branched
	}
	rule := t.rules.at(s.rule.number())
	switch {
	case s.line() == noLine && p.lineFor(rule) == noLine:
		return false
	case rule.FreshAt(p.state(s, rule)) <= now && p.mark(s.id, now).Gone(now):
		s.setLine(line)
		return false
	case s.line() == noLine:
		// A busy sliding window is never without usage, so it would never get a line. Other counters can wait for that.
		return (p.apart || rule.Slides()) && t.hasRoomForBranches(usualBranchingBytes)
	}
	return true
}

// branchOut gives a counter a branching, unless it has one or there is no room.
func (t *Table) branchOut(p *partition, s *slot, now int64) {
	b := t.branchingOf(p, s, now)
	if s.line() == noLine && !b.rule.Slides() { // of two sliding bases, neither need stay the smaller one
		b.branchOf(noLine).state = b.rule.BranchOf(p.state(s, b.rule), now)
	}
	t.storeBranching(p, s, b)
}

// leaveLine is called before a charge that is entered under no line.
func (t *Table) leaveLine(p *partition, s *slot, now int64) {
	if t.needsBranching(p, s, now, noLine) {
		t.branchOut(p, s, now)
	}
}

// takeOnLine is decideSlot for a Take, and enters its cost under the own line.
func (t *Table) takeOnLine(p *partition, now int64, s *slot, c *Call, v *limit.Verdict) {
	line := p.ownLine(s)
	if t.needsBranching(p, s, now, line) && s.line() != branched {
		peek := c.asPeek()
		t.decideSlot(p, now, s, &peek, v)
		if v.Allowed {
			t.branchOut(p, s, now)
		}
		*v = limit.Verdict{}
	}
	t.decideSlot(p, now, s, c, v)
	if v.Allowed {
		t.enterUnits(p, s, now, now, line, algorithm.Units{Current: c.Cost})
	}
}

// chargeOnLine calls charge, which must keep the counter's rule. It enters what the counter has gained under the line, as
// of the time at.
func (t *Table) chargeOnLine(p *partition, s *slot, now, at int64, line Line, charge func()) {
	if !t.needsBranching(p, s, now, line) {
		charge()
		return
	}
	t.branchOut(p, s, now)
	before := t.unitsOf(p, s, now)
	charge()
	t.enterUnits(p, s, now, at, line, t.unitsOf(p, s, now).Beyond(before))
}

func (t *Table) unitsOf(p *partition, s *slot, now int64) algorithm.Units {
	rule := t.rules.at(s.rule.number())
	return rule.UnitsOf(p.state(s, rule), now)
}

// enterUnits adds units that a counter has just been charged to a branch, if the counter has a branching.
func (t *Table) enterUnits(p *partition, s *slot, now, at int64, line Line, units algorithm.Units) {
	if s.line() != branched {
		return
	}
	b := p.branchings.m[s.id]
	b.own = p.ownLine(s)
	if line != noLine && units.Total() > 0 {
		x := b.branchOf(line)
		x.state = b.rule.Enter(x.state, p.state(s, b.rule), now, at, units)
	}
	t.keepBranching(p, s, now, b)
}

// prepareRefund is called before a refund, and returns the argument for enterRefund.
func (t *Table) prepareRefund(p *partition, s *slot, now int64) (before algorithm.Units) {
	if !t.needsBranching(p, s, now, p.ownLine(s)) {
		return algorithm.Units{}
	}
	t.branchOut(p, s, now)
	return t.unitsOf(p, s, now)
}

// enterRefund takes what a counter has just got back out of its branches, if it has a branching. The refunded units would
// have expired at freshAt. Call it after the mark has been set.
func (t *Table) enterRefund(p *partition, s *slot, now int64, c *Call, before algorithm.Units, freshAt int64) {
	if s.line() != branched {
		return
	}
	b := p.branchings.m[s.id]
	b.own = p.ownLine(s)
	if t.marksReset(c) {
		mark := p.marks.m[s.id]
		b.refund(now, mark.Peak, mark.Peak, mark.Until)
	} else {
		whole := p.state(s, b.rule)
		returned := before.Beyond(b.rule.UnitsOf(whole, now))
		shortfall := b.rule.Shortfall(b.branchOf(b.own).state, whole, now, returned)
		b.refund(now, returned.Total(), shortfall, freshAt)
	}
	t.keepBranching(p, s, now, b)
}

// settleLine returns the line for the cost of a hold. A Settle is repeated until it is answered, so it gets a line only
// if no other holder can have counted it.
func (p *partition) settleLine(s *slot, h *hold, known bool) Line {
	if !known || h.state == Doubtful || h.At < p.intactSince {
		return noLine
	}
	return p.ownLine(s)
}
