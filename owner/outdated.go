package owner

import (
	"runtime"

	"github.com/ringlimit/ringlimit/internal/base/countername"
)

// outdatedSlots is how many counters DropOutdated reads before it unlocks the partition.
const outdatedSlots = 256

// noteOutdated records that the table has a counter with this name.
func (t *Table) noteOutdated(name []byte) {
	if !t.outdated.Load() && countername.IsOutdated(name) {
		t.outdated.Store(true)
	}
}

// HasOutdated reports whether the table has had a counter with an outdated name since DropOutdated last removed all
// of them; see [countername.IsOutdated].
func (t *Table) HasOutdated() bool { return t.outdated.Load() }

// DropOutdated removes the counters with outdated names from all partitions, and returns how many they were. It passes
// each partition's counters to save first, and stops if that fails. A counter stays while units of it are held or lent.
func (t *Table) DropOutdated(isOutdated func(name []byte) bool, save func([]Entry) error) (dropped int, err error) {
	t.outdated.Store(false)
	for i := range t.partitions {
		p := &t.partitions[i]
		t.returnOutdatedLoans(p, isOutdated)
		entries := t.exportOutdated(p, isOutdated)
		var ids []ID
		for i := range entries {
			ids = append(ids, entries[i].ID)
		}
		if err := save(entries); err != nil {
			t.outdated.Store(true)
			return dropped, err
		}
		for len(ids) > 0 {
			n := min(len(ids), outdatedSlots)
			dropped += t.dropUnlessBusy(p, ids[:n])
			ids = ids[n:]
		}
	}
	return dropped, nil
}

// returnOutdatedLoans gives back what the partition has borrowed under outdated names, because the other region keeps its
// counter for as long as any of it is lent.
func (t *Table) returnOutdatedLoans(p *partition, isOutdated func([]byte) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.accounts {
		if isOutdated(a.Counter()) {
			a.ForgetDemand()
			t.schedule(p, a, t.now())
		}
	}
}

// exportOutdated copies a partition's counters with outdated names, including those that equal fresh ones.
func (t *Table) exportOutdated(p *partition, isOutdated func([]byte) bool) (entries []Entry) {
	for from, done := uint64(0), false; !done; {
		runtime.Gosched() // checks that wait for the lock go first
		p.mu.Lock()
		now, looked := max(t.now(), p.floor), 0
		from, done = p.walk(from, func(seg *segment, s *slot) bool {
			looked++
			name, rule := t.prefixes.nameOf(seg, s), t.rules.at(s.rule.number())
			if isOutdated(name) {
				e, used := t.export(p, now, seg, s)
				if !used {
					e = Entry{ID: s.id, Name: name, Rule: rule, State: rule.Ship(p.state(s, rule), now)}
				}
				entries = append(entries, e)
			}
			return looked < outdatedSlots
		})
		p.mu.Unlock()
	}
	return entries
}

func (t *Table) dropUnlessBusy(p *partition, ids []ID) (dropped int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := max(t.now(), p.floor)
	for _, id := range ids {
		at, found := p.find(id)
		switch {
		case !found:
		case t.lent(p, at.slot(), now) > 0 || p.loans[id] != nil || p.isHeld(id):
			t.outdated.Store(true)
		default:
			t.drop(p, at)
			dropped++
		}
	}
	return dropped
}
