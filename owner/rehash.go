package owner

// Rehash gives the counters and holds of a partition the IDs that their names have under the seed. They stay in
// the partition, so Rehash suits only a table with a single partition, such as the table of on_failure: local.
// Other tables use [Table.Detach]. Calls wait until Rehash is done, so no charge or settle is lost.
func (t *Table) Rehash(partition int, now int64, seed Seed) {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	now = max(now, p.floor)
	holds := t.exportHolds(p, now)
	var counters []Entry
	for from, done := Cursor(0), false; !done; {
		var chunk []Entry
		chunk, from, done = t.exportChunk(p, now, from, importEntries)
		counters = append(counters, chunk...)
	}

	t.dropHolds(p)
	t.dropMarks(p)
	t.dropAllPastLoans(p)
	t.forget(p.clear())

	for _, e := range counters {
		e.ID = seed.ID(e.Name)
		_ = t.receive(p, now, &e) // the partition had room for the counter a moment ago
	}
	for _, h := range holds {
		h.ID = seed.ID(h.Name)
		t.importHold(p, now, &h)
	}
}
