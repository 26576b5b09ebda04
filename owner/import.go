package owner

import (
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// importEntries is how many counters Import merges under one hold of the lock.
const importEntries = 128

// What Expect believes at most.
const (
	mostExpected      = 1 << 20
	mostExpectedNames = 32 << 20
)

// Import merges counters of another node into a partition that is acquired, held
// or a replica, as of now. It may be repeated and in any order: the most restrictive
// state wins, once refunds are taken out of earlier copies. The bound on memory does not hold for
// them, or a counter would start anew that has not ended, but they are accounted for.
//
// Otherwise the error is ErrNotReceiving, and the partition may have changed
// hands after some of the entries; or it says which entries are unusable, and
// all others were merged. The table keeps no part of the entries.
func (t *Table) Import(p int, now int64, entries []Entry) error {
	return t.ImportExcept(p, now, entries, nil)
}

// ImportExcept is like [Table.Import], but leaves out the counters for which skip returns true. The partition
// stays locked from the call of skip until the counter is merged, so skip must not lock the partition.
// A nil skip leaves out nothing.
func (t *Table) ImportExcept(p int, now int64, entries []Entry, skip func(ID) bool) error {
	var unusable []error
	t.layout.prepare(&t.partitions[p], entries)
	for from := 0; from < len(entries); from += importEntries {
		batch := entries[from:min(from+importEntries, len(entries))]
		if !t.importBatch(&t.partitions[p], now, batch, skip, func(i int, err error) {
			unusable = append(unusable, fmt.Errorf("entry %d: %w", from+i, err))
		}) {
			return ErrNotReceiving
		}
	}
	return errors.Join(unusable...)
}

// MergeReplica does the work of [Table.ImportChecks] and [Table.Import] for a few counters that the partition's owner
// has streamed. It returns false if the partition is not a replica, if there are many counters, or if any is unusable.
func (t *Table) MergeReplica(partition int, now int64, entries []Entry, checks []CheckID) (merged bool) {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Replica || len(entries) >= manyCounters {
		return false
	}
	for _, id := range checks {
		p.checks.add(id)
	}
	for i := range entries {
		if entries[i].Origin != Firsthand {
			entries[i].Origin = Streamed
		}
	}
	merged = true
	t.importLocked(p, now, entries, nil, func(int, error) { merged = false })
	return merged
}

// Expect prepares a partition for so many more counters, with names of so many
// bytes in all, that Import is about to bring. Without it Import takes quadratic time, for
// counters come in order and meet in one corner of a small table. Little is made
// before they come, and it goes with the next sweep if they do not.
//
// Expect does nothing if the partition already has more than a few counters. A new replica does have
// a few: those that were charged while its snapshot waited for its turn.
func (t *Table) Expect(p int, counters, names int) {
	pt := &t.partitions[p]
	pt.mu.Lock()
	defer pt.mu.Unlock()
	hasFew := pt.used < t.layout.large && pt.used <= counters/2
	if pt.phase.receives() && counters > 0 && hasFew {
		t.layout.expect(pt, min(counters, mostExpected), min(max(names, 0), mostExpectedNames))
	}
}

// importBatch reports false when the partition receives nothing.
func (t *Table) importBatch(p *partition, now int64, batch []Entry, skip func(ID) bool, refuse func(int, error)) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.phase.receives() {
		return false
	}
	t.importLocked(p, now, batch, skip, refuse)
	return true
}

// importLocked merges counters. The caller holds the partition's lock.
func (t *Table) importLocked(p *partition, now int64, batch []Entry, skip func(ID) bool, refuse func(int, error)) {
	now = max(now, p.floor)
	p.importedAt = now
	for i := range batch {
		if skip != nil && skip(batch[i].ID) {
			continue
		}
		if err := t.receiveWithTotal(p, now, &batch[i]); err != nil {
			refuse(i, err)
		} else if batch[i].Tallied > 0 {
			t.tallies().inherit(p, now, &batch[i])
		}
	}
}

var errNoCounter = errors.New("has no name or no rule")

// receive merges one counter; the caller holds the partition's lock.
func (t *Table) receive(p *partition, now int64, e *Entry) error {
	if len(e.Name) == 0 || e.Rule == nil {
		return errNoCounter
	}
	if t.rules.lacksNumber(e.Rule) {
		return ErrFull
	}
	state := e.Rule.Receive(e.State, now)
	theirs := version{e.Rule, state, e.Mark.Receive(now), e.Origin.flag() != 0}
	if e.Rule.FreshAt(state) <= now && theirs.mark.Gone(now) {
		return nil
	}
	p.audited = p.audited && e.Rule.Scope != limit.ScopeGlobal
	var held, until int64
	if at, found := p.find(e.ID); found {
		held, until = t.chargeInherited(p, at.slot(), now)
		t.mergeCopy(p, now, at.slot(), &theirs, e)
		t.respell(p, at.slot().rule, e.ID, e.Name)
	} else if t.layout.makeRoom(p, e.ID, e.Name, shapeOf(&state), beyondBound) {
		t.insertCopy(p, now, e, &theirs)
	} else {
		return ErrFull // of names: a slot could not point at this one
	}
	for _, report := range e.Reports {
		if p.reports.add(&p.memory, now, e.ID, report) {
			t.tallies().confirm(p, e.ID, report.Cost)
		}
	}
	known := held
	if e.Held > 0 {
		held, until = max(held, min(e.Held, e.Rule.Capacity())), max(until, now+int64(e.Rule.HeirHolds()))
	}
	if held > 0 {
		at, _ := p.find(e.ID)
		t.inherit(p, at.slot(), now, held, until)
		t.trimInherited(p, at.slot(), now, held-known)
	}
	return nil
}

// mergeState merges a state into the counter's own. If they were counted under
// different rules, the merged one is counted under the rule that can express more: a
// bucket cannot be more than empty, so that a charge could be lost under the other.
func (t *Table) mergeState(p *partition, now int64, s *slot, theirs *algorithm.Rule, state algorithm.State) {
	ours := t.rules.at(s.rule.number())
	own, log, rule := p.state(s, ours), logOf(s, ours), ours
	if algorithm.BothStartAtFirstRequest(ours, theirs) && ours.Window != theirs.Window {
		merged, underTheirs := algorithm.MergeWindows(ours, own, theirs, state, now)
		if underTheirs {
			rule = theirs
			t.relabel(p, s, now, rule)
		}
		p.keep(s, log, rule, &merged)
		return
	}
	if outlasts(theirs, state, ours, own, now) {
		rule, own = theirs, theirs.CarryCopy(ours, own, now)
		t.relabel(p, s, now, rule)
	} else {
		state = ours.CarryCopy(theirs, state, now)
	}
	merged := rule.Merge(own, state, now)
	p.limitLog(rule, &merged, largerShape(log, shapeOf(&state))) // the sender has limited its own log
	p.store(s, log, rule, &merged)
}

// outlasts says whether a, counted under ra, rather than b is to keep its rule. It says
// the same of the two on every node, whichever came first.
func outlasts(ra *algorithm.Rule, a algorithm.State, rb *algorithm.Rule, b algorithm.State, now int64) bool {
	if ra.ID() == rb.ID() {
		return false
	}
	// Empty counters are all alike. Their own times would depend on the merges that they have been through.
	x, y := max(ra.FreshAt(a), now), max(rb.FreshAt(b), now)
	// An empty counter, such as a tombstone, must not move the other copy's usage into a shorter window.
	bothUsed := x > now && y > now
	// A fixed window can express any count, so the copy with the later charges keeps its limit, even a lower one.
	if bothUsed && a.C != b.C && algorithm.InSameWindow(ra, a, rb, b) {
		return a.C > b.C
	}
	if bothUsed && ra.Capacity() != rb.Capacity() {
		return ra.Capacity() > rb.Capacity()
	}
	aIsLog, bIsLog := keepsLog(ra), keepsLog(rb)
	if bothUsed && aIsLog != bIsLog { // a sliding counter has become a log, which is exact
		return aIsLog
	}
	return x > y || x == y && ra.ID() > rb.ID()
}
