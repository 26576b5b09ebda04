package owner

// This file adds up the lines of two copies of a counter.

// branchingsToJoin is called before a copy is merged into a counter, and returns the arguments for addUp. They are nil if
// there is nothing to add up.
func (t *Table) branchingsToJoin(p *partition, s *slot, now int64, theirs *version, e *Entry) (ours, other *branching) {
	if e.Branching == nil && s.line() == e.Line { // nearly every merge
		return nil, nil
	}
	ours = t.branchingOf(p, s, now)
	followsHolder := e.Origin == Streamed || e.Origin == HandedOff
	if p.phase != Holding && (followsHolder || ours.own == noLine) {
		ours.own = e.Line
	}
	return ours, e.receiveBranching(theirs, now)
}

// lowerSum takes the refunds that only the other copy knows out of a counter that is just the sum of several lines. The
// other copy's mark cannot do that, because it covers only that copy's usage. Call it before the merge.
func (t *Table) lowerSum(p *partition, s *slot, now int64, ours, other *branching) {
	rule := t.rules.at(s.rule.number())
	if len(ours.branches) < 2 || ours.rule.ID() != rule.ID() {
		return
	}
	var sum, lacking int64
	for _, x := range ours.branches {
		sum += rule.Counted(x.state, now)
		for _, theirs := range other.branches {
			if theirs.line == x.line && theirs.returned.life >= x.returned.life {
				lacking += min(theirs.returned.beyond(x.returned, now), rule.Counted(x.state, now))
			}
		}
	}
	whole := p.state(s, rule)
	if lacking == 0 || rule.Counted(whole, now) > sum {
		return
	}
	whole, _ = rule.Refund(whole, now, lacking)
	p.keep(s, logOf(s, rule), rule, &whole)
}

// addUp raises a merged counter to the sum of the branches of both copies.
func (t *Table) addUp(p *partition, s *slot, now int64, ours, other *branching, origin Origin) {
	rule := t.rules.at(s.rule.number())
	if !hasLines(rule) {
		t.forgetLines(p, s)
		return
	}
	ours.carry(rule, now)
	other.carry(rule, now)
	ours.join(other, now)
	if len(ours.branches) > 1 {
		before := t.quotaUsed(p, s, now)
		whole := p.state(s, rule)
		if origin == Concurrent {
			whole = ours.refill(whole, now)
		}
		whole = ours.addUp(whole, now)
		p.keep(s, logOf(s, rule), rule, &whole)
		t.noteSpending(p, s, now, before)
	}
	t.keepBranching(p, s, now, ours)
}

// insertLines gives a counter that was made from a copy the lines of that copy.
func (t *Table) insertLines(p *partition, s *slot, now int64, theirs *version, e *Entry) {
	switch {
	case !hasLines(e.Rule):
	case e.Branching == nil:
		s.setLine(e.Line)
	default:
		t.keepBranching(p, s, now, e.receiveBranching(theirs, now))
	}
}
