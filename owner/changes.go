package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
)

// A label holds the registry's number for a slot's rule, and some flags. A decision writes to the slot
// anyway, so recording a change here costs nothing.
type label uint32

const (
	changed   label = 1 << 31 // since ExportChanges copied the counter
	firsthand label = 1 << 30 // see Firsthand; a holder need not set it, because all its counters are
	handedOff label = 1 << 29 // see HandedOff
	tombstone label = 1 << 28 // see tombstone.go

	spellingShift       = 26
	spellingFlags label = 3 << spellingShift // see spelling.go

	lineShift       = 22
	lineFlags label = 15 << lineShift // see slot.line

	allFlags = changed | firsthand | handedOff | tombstone | spellingFlags | lineFlags

	// maxRuleNumber is the largest number that fits beside the flags.
	maxRuleNumber = 1<<lineShift - 1
)

func (l label) spelling() counter.Spelling {
	return counter.Spelling(l & spellingFlags >> spellingShift)
}

// number is the registry's number of the rule; 0 is no rule.
func (l label) number() uint32 { return uint32(l &^ allFlags) }

// changedLabel is that of a counter that has just got another rule.
func changedLabel(number uint32) label { return label(number) | changed }

// Changes says which counters ExportChanges copies.
type Changes struct {
	// Unchanged says that counters are copied also if they have not changed.
	Unchanged bool
	// Rule says whether those under a rule are copied; nil means all. It is called under the
	// partition's lock, and must be quick.
	Rule func(*algorithm.Rule) bool
}

const (
	// changesCopied is how many counters ExportChanges copies under one hold of the lock, and
	// changesSeen how many it looks at, which takes some 5 ns for each that has not changed.
	changesCopied = 128
	changesSeen   = 4096
)

// ExportChanges appends the next counters of a partition that have changed since it copied
// them last, as of now, and notes that they have not changed any more. Those that equal
// fresh ones are left out. It returns where to go on, or that it is done.
func (t *Table) ExportChanges(entries []Entry, p int, now int64, from Cursor, which Changes) (_ []Entry, next Cursor, done bool) {
	pt := &t.partitions[p]
	pt.mu.Lock()
	defer pt.mu.Unlock()
	seen, copied, stamps := 0, 0, 0
	lo, done := pt.walk(uint64(from), func(seg *segment, s *slot) bool {
		seen++
		if s.rule&changed == 0 && !which.Unchanged || which.Rule != nil && !which.Rule(t.rules.at(s.rule.number())) {
			return seen < changesSeen
		}
		s.rule &^= changed
		if e, used := t.export(pt, now, seg, s); used {
			entries = append(entries, e)
			copied++
			stamps += e.stamps()
		}
		return seen < changesSeen && copied < changesCopied && stamps < exportStamps
	})
	return entries, Cursor(lo), done
}

// MarkChanged has ExportChanges copy these counters again, as far as they exist: what
// became of the copies is not known.
func (t *Table) MarkChanged(p int, ids []ID) {
	pt := &t.partitions[p]
	for len(ids) > 0 {
		n := min(len(ids), changesCopied)
		pt.mu.Lock()
		for _, id := range ids[:n] {
			if at, found := pt.find(id); found {
				at.slot().rule |= changed
			}
		}
		pt.mu.Unlock()
		ids = ids[n:]
	}
}

// Changed is how many counters ExportChanges would copy.
func (t *Table) Changed(p int, now int64) (n int) {
	pt := &t.partitions[p]
	for from, done := uint64(0), false; !done; {
		seen := 0
		pt.mu.Lock()
		from, done = pt.walk(from, func(_ *segment, s *slot) bool {
			if s.rule&changed != 0 && !t.isFresh(pt, s, now) {
				n++
			}
			seen++
			return seen < changesSeen
		})
		pt.mu.Unlock()
	}
	return n
}
