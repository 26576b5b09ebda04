package owner

import "github.com/ringlimit/ringlimit/internal/algorithm"

// Two processes that decide for the same counters both have firsthand copies, so the marks alone would let neither copy be
// lowered. But each process counts on a line of its own. So each copy can lose all refunds that only the other copy knows,
// and the sum of the lines then restores whatever was taken out too much.

// exchangeRefunds is catchUp in both directions for a [Concurrent] copy. The branchings are nil if there is only one line.
func exchangeRefunds(ours, theirs *version, ourLines, theirLines *branching, now int64) {
	unknownToUs := theirs.mark.Beyond(ours.mark, now)
	unknownToThem := ours.mark.Beyond(theirs.mark, now)
	if ourLines != nil { // the marks of two processes do not add up, but the refunds of their lines do
		unknownToUs = max(unknownToUs, theirLines.refundsBeyond(ourLines, now))
		unknownToThem = max(unknownToThem, ourLines.refundsBeyond(theirLines, now))
	}
	ours.lower(theirs, now, unknownToUs)
	theirs.lower(ours, now, unknownToThem)
}

// refundsBeyond returns how many refunded units b records that the other copy lacks.
func (b *branching) refundsBeyond(other *branching, now int64) (units int64) {
	for _, x := range b.branches {
		var known branch
		for _, y := range other.branches {
			if y.line == x.line {
				known = y
			}
		}
		units += min(x.returned.beyond(known.returned, now), maxRefundTotal-units)
		units += min(x.overdrawn.beyond(known.overdrawn, now), maxRefundTotal-units)
	}
	return units
}

// refill returns a branch that has usage in place of an empty whole. exchangeRefunds may have emptied both copies, and an
// empty counter has no window to which the branches could be added.
func (b *branching) refill(whole algorithm.State, now int64) algorithm.State {
	for _, x := range b.branches {
		if b.rule.Counted(whole, now) == 0 && b.rule.Counted(x.state, now) > 0 {
			return b.rule.BranchOf(x.state, now)
		}
	}
	return whole
}

// lower takes so many units out of v, which the other copy has refunded.
func (v *version) lower(other *version, now, units int64) {
	if units > 0 && now < other.mark.Until {
		v.state = v.rule.Lower(v.state, v.rule.Carry(other.rule, other.state, now), now, units)
	}
}
