package owner

import (
	"cmp"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// maxBranches bounds the branches of one counter.
const maxBranches = 16

// A branch is the usage of a counter that was entered under one line.
//
// The branch of noLine is the base. It has what the counter had used without a line when it got its branching.
type branch struct {
	line  Line
	state algorithm.State

	returned  refundTotal // what the line's holders have taken out of this branch
	overdrawn refundTotal // what they have taken out of every branch, because this branch lacked it
}

func (x *branch) hasRefunds(now int64) bool {
	return !x.returned.isGone(now) || !x.overdrawn.isGone(now)
}

// A branching says where the usage of a counter comes from. Most counters need none, because all their usage belongs to
// the line in their slot. The counter may have more usage than its branches.
type branching struct {
	rule     *algorithm.Rule // of the states
	own      Line            // on which the latest holder has counted
	branches []branch
	bytes    int64 // that are accounted for
}

// impliedBranching returns the branching of a counter that has only one line, or no line.
func impliedBranching(rule *algorithm.Rule, whole algorithm.State, mark algorithm.Mark, line Line, now int64) *branching {
	only := branch{line: line}
	if line != noLine {
		only.state = rule.BranchOf(whole, now)
		only.returned = totalOfMark(mark)
	}
	if line == noLine || mark.HasReset { // these refunds may concern any line
		only.overdrawn = totalOfMark(mark)
	}
	return &branching{rule: rule, own: line, branches: []branch{only}}
}

// branchOf returns the branch of a line, which is added if it is new. The result is valid until the next call.
func (b *branching) branchOf(line Line) *branch {
	for i := range b.branches {
		if b.branches[i].line == line {
			return &b.branches[i]
		}
	}
	b.branches = append(b.branches, branch{line: line})
	return &b.branches[len(b.branches)-1]
}

// hasLines reports whether there is any branch but the base.
func (b *branching) hasLines() bool {
	return slices.ContainsFunc(b.branches, func(x branch) bool { return x.line != noLine })
}

// carry brings the branches under another rule.
func (b *branching) carry(to *algorithm.Rule, now int64) {
	if b.rule.ID() == to.ID() {
		return
	}
	for i := range b.branches {
		b.branches[i].state = to.CarryBranch(b.rule, b.branches[i].state, now)
	}
	b.rule = to
}

// refund records a refund by the holder of the own line. Shortfall is the part that the own branch did not have.
func (b *branching) refund(now, units, shortfall, until int64) {
	own := b.branchOf(b.own)
	own.state = b.rule.Deduct(own.state, now, units-shortfall)
	own.returned = own.returned.add(now, units-shortfall, until)
	own.overdrawn = own.overdrawn.add(now, shortfall, until)
	b.deductFromAll(now, shortfall)
}

func (b *branching) deductFromAll(now, units int64) {
	for i := range b.branches {
		b.branches[i].state = b.rule.Deduct(b.branches[i].state, now, units)
	}
}

// catchUp takes the refunds out of the branches that only the other copy knows.
func (b *branching) catchUp(other *branching, now int64) {
	for i := range other.branches {
		theirs := &other.branches[i]
		ours := b.branchOf(theirs.line)
		ours.state = b.rule.Deduct(ours.state, now, theirs.returned.beyond(ours.returned, now))
		b.deductFromAll(now, theirs.overdrawn.beyond(ours.overdrawn, now))
	}
}

// join merges another copy into b. Both have the same rule. Do not use the other copy afterwards.
func (b *branching) join(other *branching, now int64) {
	weHadLines, theyHadLines := b.hasLines(), other.hasLines()
	b.catchUp(other, now)
	other.catchUp(b, now)
	for _, theirs := range other.branches {
		ours := b.branchOf(theirs.line)
		ours.returned = ours.returned.merge(theirs.returned, now)
		ours.overdrawn = ours.overdrawn.merge(theirs.overdrawn, now)
		// A base may contain requests that the other copy has in a line, but only if it is the later of the two bases.
		// The smaller base therefore never counts too much.
		switch {
		case theirs.line != noLine:
			ours.state = b.rule.MergeBranch(ours.state, theirs.state, now)
		case !weHadLines, theyHadLines && b.rule.Counted(theirs.state, now) < b.rule.Counted(ours.state, now):
			ours.state = theirs.state
		}
	}
}

// addUp returns the whole, raised to the sum of the branches if that is more. Do not use the whole afterwards.
func (b *branching) addUp(whole algorithm.State, now int64) algorithm.State {
	states := make([]algorithm.State, 0, maxBranches)
	for i := range b.branches {
		states = append(states, b.branches[i].state)
	}
	return b.rule.AddUp(whole, states, now)
}

// prune removes the branches that have expired, and the smallest branches if there are too many. If that would lose a
// refund, it removes all branches, because the counter's mark then applies to every line.
func (b *branching) prune(now int64) {
	b.branches = slices.DeleteFunc(b.branches, func(x branch) bool {
		return b.rule.FreshAt(x.state) <= now && !x.hasRefunds(now)
	})
	if len(b.branches) <= maxBranches {
		return
	}
	slices.SortFunc(b.branches, func(x, y branch) int {
		return cmp.Or(cmp.Compare(b.worth(&y, now), b.worth(&x, now)), cmp.Compare(x.line, y.line))
	})
	kept := maxBranches
	if b.branches[maxBranches].hasRefunds(now) {
		kept = 0
	}
	b.branches = slices.Delete(b.branches, kept, len(b.branches))
}

// worth ranks the branches that prune keeps.
func (b *branching) worth(x *branch, now int64) int64 {
	switch {
	case x.hasRefunds(now):
		return maxRefundTotal
	case x.line == b.own: // it may be new, and will grow
		return maxRefundTotal - 1
	}
	return b.rule.Counted(x.state, now)
}

// isOneLine reports whether a single branch has all the usage of a counter, and no refunds.
func (b *branching) isOneLine(whole algorithm.State, now int64) bool {
	return len(b.branches) == 1 && !b.branches[0].hasRefunds(now) && b.rule.HasAll(b.branches[0].state, whole, now)
}
