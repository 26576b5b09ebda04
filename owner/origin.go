package owner

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Origin says what kind of copy an Entry is, and so whether refunds may be taken out of it.
type Origin uint8

const (
	// Copied is a copy from a disk, a replica, or a holder that may have been replaced, for example while it was frozen.
	Copied Origin = iota
	// Streamed is a copy from the holder to its standby. The holder has merged all that the standby had before.
	Streamed
	// Firsthand is a copy from another cluster or a backup, or that a version without marks has sent or written.
	// No refund is taken out of it, because it may have been charged where that refund was not known.
	Firsthand
	// HandedOff is the copy that a holder has released to this node. It counts as firsthand, unless this node
	// abandons the acquisition.
	HandedOff
	// Concurrent is a copy from a process that has decided for the same counters at the same time, as in an overlapping
	// restart. The refunds of each process count for both.
	Concurrent
)

// flag returns the flag for a counter that a copy of this origin was merged into, or 0.
func (o Origin) flag() label {
	switch o {
	case Firsthand:
		return firsthand
	case HandedOff:
		return handedOff
	}
	return 0
}

// origin returns the Origin of a counter that is exported. What a holder has is firsthand only once it stops deciding.
func (p *partition) origin(s *slot) Origin {
	if p.phase == Replica && s.rule&firsthand != 0 {
		return Firsthand
	}
	return Copied
}

// clearFlags clears the given flags of all counters.
func (p *partition) clearFlags(flags label) {
	p.walk(0, func(_ *segment, s *slot) bool {
		s.rule &^= flags
		return true
	})
}

// version is one of two copies of a counter that are merged.
type version struct {
	rule      *algorithm.Rule
	state     algorithm.State
	mark      algorithm.Mark
	firsthand bool
}

// catchUp takes the refunds out of v that only the other copy knows. The argument lag is how long v may have
// been in transit. Because of that delay, v may still count units that have expired in the other copy.
func (v *version) catchUp(other *version, now, lag int64) {
	units := other.mark.Beyond(v.mark, now)
	if units == 0 || v.firsthand || now >= other.mark.Until { // by then, whatever still counts was charged later
		return
	}
	earlier := v.rule.Covers(other.mark, v.state, now) ||
		lag > 0 && v.rule.Covers(other.mark, v.state, now+lag) ||
		other.rule.Covers(other.mark, other.rule.Carry(v.rule, v.state, now), now)
	if earlier {
		v.lower(other, now, units)
	}
}

// standbyLag returns how far a replica may lag behind the holder's counter without missing a refund.
func standbyLag(rule *algorithm.Rule) int64 { return int64(min(rule.Cycle()/100, time.Second)) }

// mergeCopy merges the copy that came in e into the counter in s. Each of the two first catches up with the refunds
// of the other.
func (t *Table) mergeCopy(p *partition, now int64, s *slot, theirs *version, e *Entry) {
	if e.Origin == Streamed && p.phase == Replica {
		s.rule &^= firsthand
	}
	ourLines, theirLines := t.branchingsToJoin(p, s, now, theirs, e)
	if ourLines != nil {
		t.lowerSum(p, s, now, ourLines, theirLines)
	}
	if mark := p.mark(s.id, now); mark != theirs.mark {
		rule := t.rules.at(s.rule.number())
		ours := version{rule, p.state(s, rule), mark, s.rule&(firsthand|handedOff) != 0 || p.phase == Holding}
		switch e.Origin {
		case Concurrent:
			exchangeRefunds(&ours, theirs, ourLines, theirLines, now)
		case Streamed:
			ours.catchUp(theirs, now, standbyLag(rule))
			theirs.catchUp(&ours, now, 0)
		default:
			ours.catchUp(theirs, now, 0)
			theirs.catchUp(&ours, now, 0)
		}
		p.keep(s, logOf(s, rule), rule, &ours.state)
		t.setMark(p, s.id, mark.Merge(theirs.mark, now))
	}
	// A trimmed copy could pass for an earlier state of this counter, so it is trimmed only after it has caught up.
	if e.Held == 0 && len(p.loans[s.id]) > 0 {
		theirs.state = t.trimCopy(p, s, now, theirs.rule, theirs.state)
	}
	if e.Origin == Streamed && t.mustFollow(p, now, s, theirs.rule) {
		t.carry(p, s, now, theirs.rule)
	}
	t.mergeState(p, now, s, theirs.rule, theirs.state)
	if ourLines != nil {
		t.addUp(p, s, now, ourLines, theirLines, e.Origin)
	}
	s.rule |= e.Origin.flag()
}

// mustFollow reports whether a replica has to change to its holder's rule before a merge, which keeps the larger rule.
// Under another algorithm, the replica would count each later copy in addition to its usage so far. Under a larger
// limit, its bucket would refill too fast.
func (t *Table) mustFollow(p *partition, now int64, s *slot, holderRule *algorithm.Rule) bool {
	ours := t.rules.at(s.rule.number())
	if ours.Algorithm != holderRule.Algorithm {
		return true
	}
	isLowered := ours.Window == holderRule.Window && ours.Capacity() > holderRule.Capacity() && holderRule.Scope != limit.ScopeGlobal
	return isLowered && ours.Used(ours, p.state(s, ours), now) <= holderRule.Capacity()
}

// insertCopy adds a counter for which there is room.
func (t *Table) insertCopy(p *partition, now int64, e *Entry, theirs *version) {
	t.insert(p, e.ID, e.Name, e.Rule, &theirs.state)
	if theirs.mark != (algorithm.Mark{}) {
		t.setMark(p, e.ID, theirs.mark)
	}
	at, _ := p.find(e.ID)
	t.insertLines(p, at.slot(), now, theirs, e)
	at.slot().rule |= e.Origin.flag()
	if theirs.mark.HasReset && e.Rule.FreshAt(theirs.state) <= now {
		t.addTombstone(p, at.slot(), e.Name)
	}
}
