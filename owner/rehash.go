package owner

import "runtime"

// rehashSlots is how many counters Rehash reads before it unlocks the partition.
const rehashSlots = 256

// Rehash gives the counters and holds of a partition the IDs that their names have under the seed. They stay in
// the partition, so Rehash suits only a table with a single partition and no leases, such as the table of
// on_failure: local. Other tables use [Table.Detach].
//
// Checks wait while the holds move. The other counters move in small steps, and checks run in between. If a check
// creates a counter under the new ID before the old counter has moved, the larger usage wins. A call that still
// has an old ID does not reach a moved counter, and a hold with an old ID keeps its counter from moving.
//
// A reset under the new ID cannot find a counter that has yet to move. Rehash therefore calls wasReset with each
// new ID, while the partition is locked, and drops the counter's usage if the result is true. Open holds stay open.
// wasReset must not be nil.
func (t *Table) Rehash(partition int, seed Seed, wasReset func(ID) bool) {
	p := &t.partitions[partition]
	t.rehashHolds(p, seed, wasReset)
	for from, done := uint64(0), false; !done; {
		runtime.Gosched() // checks that wait for the lock go first
		from, done = t.rehashStep(p, from, seed, wasReset)
	}
}

// rehashHolds moves all holds and their counters in one step, so that no hold can be settled while it moves.
func (t *Table) rehashHolds(p *partition, seed Seed, wasReset func(ID) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := max(t.now(), p.floor)
	holds := t.exportHolds(p, now)
	t.dropHolds(p)
	for _, h := range holds {
		if id := seed.ID(h.Name); h.State != Settled && id != h.ID {
			t.rehashCounter(p, now, h.ID, seed, wasReset)
			h.ID = id
		}
		t.importHold(p, now, &h)
	}
}

// rehashStep moves a partition's next counters. It returns the position to continue from.
func (t *Table) rehashStep(p *partition, from uint64, seed Seed, wasReset func(ID) bool) (next uint64, done bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := max(t.now(), p.floor)
	outdated := make([]ID, 0, rehashSlots)
	seen := 0
	next, done = p.walk(from, func(seg *segment, s *slot) bool {
		if s.id != seed.ID(t.prefixes.nameOf(seg, s)) && !p.isHeld(s.id) {
			outdated = append(outdated, s.id)
		}
		seen++
		return seen < rehashSlots
	})
	for _, id := range outdated {
		t.rehashCounter(p, now, id, seed, wasReset)
	}
	return next, done
}

// rehashCounter moves the counter with the old ID, if there is such a counter.
func (t *Table) rehashCounter(p *partition, now int64, old ID, seed Seed, wasReset func(ID) bool) {
	at, found := p.find(old)
	if !found {
		return
	}
	e, used := t.export(p, now, at.seg, at.slot())
	t.drop(p, at)
	if !used {
		return
	}
	e.ID = seed.ID(e.Name)
	if !wasReset(e.ID) {
		_ = t.receive(p, now, &e) // the entry is valid, and the bound on memory does not apply
	}
}
