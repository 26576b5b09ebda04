package owner

import "slices"

// Cursor is a position in the order of a partition's counters. The zero Cursor is
// the beginning.
type Cursor uint64

// exportStamps bounds the stamps of logs that are copied under one hold of the
// lock, which takes about half a millisecond. A single log may exceed it.
const exportStamps = 1 << 16

// stampsPerRecord is how many stamps a counted report or a branch counts for.
const stampsPerRecord = 8

// stamps returns what an entry counts toward exportStamps.
func (e *Entry) stamps() int {
	branches, branchStamps := e.Branching.Size()
	return len(e.State.Log) + branchStamps + stampsPerRecord*(len(e.Reports)+branches)
}

// Size is how many counters a partition has, and of how many bytes their names
// are: what to Expect before an Import of them.
func (t *Table) Size(p int) (counters, names int) {
	pt := &t.partitions[p]
	pt.mu.Lock()
	defer pt.mu.Unlock()
	for s := range pt.directory().all() {
		names += s.names.live()
	}
	return pt.used, names
}

// Export copies out the next counters of a partition as of now, of which it
// looks at so many at most, or at fewer when their logs are long. Those that
// equal fresh ones are left out, unless their window has only just ended.
// It returns where to go on, or that it is done.
//
// A released partition is copied exactly. From another one come counters as they
// are while it goes on; one that is there all the while is copied exactly once.
func (t *Table) Export(p int, now int64, from Cursor, most int) (entries []Entry, next Cursor, done bool) {
	pt := &t.partitions[p]
	pt.mu.Lock()
	defer pt.mu.Unlock()
	return t.exportChunk(pt, now, from, most)
}

// exportChunk is Export for a caller that has the partition to itself.
func (t *Table) exportChunk(pt *partition, now int64, from Cursor, most int) (entries []Entry, next Cursor, done bool) {
	entries = make([]Entry, 0, max(0, min(most, pt.used)))
	seen, stamps := 0, 0
	lo, done := pt.walk(uint64(from), func(seg *segment, s *slot) bool {
		if e, used := t.exportWithEnded(pt, now, seg, s); used {
			entries = append(entries, e)
			stamps += e.stamps()
		}
		seen++
		return seen < most && stamps < exportStamps
	})
	return entries, Cursor(lo), done
}

// ExportThese copies out just the counters with these IDs, as far as they exist
// and Export would copy them, so that those for which replies wait go first. Export
// copies them again, which does no harm.
func (t *Table) ExportThese(p int, now int64, ids []ID) (entries []Entry) {
	pt := &t.partitions[p]
	pt.mu.Lock()
	defer pt.mu.Unlock()
	for i, id := range ids {
		if at, found := pt.find(id); found {
			if e, used := t.exportWithEnded(pt, now, at.seg, at.slot()); used {
				entries = slices.Grow(entries, len(ids)-i) // allocates only the first time
				entries = append(entries, e)
			}
		}
	}
	return entries
}

// export copies out one counter, unless it equals a fresh one and has no mark, tally or total.
func (t *Table) export(p *partition, now int64, seg *segment, s *slot) (e Entry, used bool) {
	held, rule := t.lent(p, s, now), t.rules.at(s.rule.number())
	state := p.state(s, rule)
	if held > 0 {
		state = withHeld(rule, state, now, held)
	}
	mark := p.mark(s.id, now)
	tallied := t.tallies().unreported(p, now, s.id)
	total := t.total(p, s, now)
	if rule.FreshAt(state) <= now && mark.Gone(now) && tallied == 0 && !total.Exists() {
		return Entry{}, false
	}
	e = Entry{ID: s.id, Name: t.prefixes.nameOf(seg, s), Rule: rule, Held: held, Mark: mark.Shift(-now), Origin: p.origin(s)}
	e.State = rule.Ship(state, now)
	total.AddTo(&e.State)
	e.Reports = p.exportReports(now, s.id)
	e.Tallied = tallied
	t.exportLines(p, s, now, &e)
	return e, true
}

// exportWithEnded is like export, but also copies a window that has just ended, because the window may still be open
// by the receiver's clock.
func (t *Table) exportWithEnded(p *partition, now int64, seg *segment, s *slot) (e Entry, used bool) {
	e, used = t.export(p, now, seg, s)
	if e.Held > 0 || e.Tallied > 0 { // these units have opened the next window
		return e, used
	}
	rule := t.rules.at(s.rule.number())
	ended, ok := rule.ShipEnded(p.state(s, rule), now)
	if !ok {
		return e, used
	}
	t.total(p, s, now).AddTo(&ended)
	return Entry{ID: s.id, Name: t.prefixes.nameOf(seg, s), Rule: rule, State: ended, Mark: e.Mark, Origin: p.origin(s)}, true
}
