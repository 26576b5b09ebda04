package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	// reclaimSlots bounds how many counters a call looks at to make room for its own.
	// When it finds none to drop, calls in this partition do not try again for
	// reclaimPause. Without the two, each new key of a flood would pay for a search.
	reclaimSlots = 512
	reclaimPause = 10_000_000 // 10 ms
)

// create makes a counter. It reports false when the memory is used up.
func (t *Table) create(p *partition, now int64, c *Call, state *algorithm.State) bool {
	if counter.Name(c.Counter).IsAlias() && t.memory.tight() { // the remaining room is for counters that limit someone
		return false
	}
	if !t.roomNow(p, now, c, state) {
		return false
	}
	t.insert(p, c.ID, c.Counter, c.Rule, state)
	return true
}

func (t *Table) noteRefusal() {
	t.refused.Add(1)
	if t.onRefusal != nil {
		t.onRefusal()
	}
}

// roomNow is makeRoom. If need be, it first drops counters that equal fresh ones, and then shortens logs.
func (t *Table) roomNow(p *partition, now int64, c *Call, state *algorithm.State) bool {
	if now < p.fullUntil && !p.fits(c.ID, maxStoredSize(c.Counter)) {
		return false
	}
	if t.makeRoom(p, c, state) {
		return true
	}
	if t.reclaim(p, c.ID, now) && t.makeRoom(p, c, state) {
		return true
	}
	if !t.shortenUntil(p, now, func() bool { return t.makeRoom(p, c, state) }) {
		return false
	}
	p.fullUntil = 0 // the next counter can find room in the same way
	return true
}

// makeRoom reports whether a new counter and its rule fit.
func (t *Table) makeRoom(p *partition, c *Call, state *algorithm.State) bool {
	ruleFits := t.rules.isFree(c.Rule) || p.memory.fits(bytesOfRule(c.Rule), withinBound)
	return ruleFits && t.layout.makeRoom(p, c.ID, c.Counter, shapeOf(state), withinBound)
}

// refusesRule reports whether a Take has to fail with ErrFull, because not even the margin has room for its rule.
// Without this check, a caller could fill the table with counters and then give each counter a rule of its own.
// Any call but a Peek also fails if its rule can get no number. The caller holds the partition's lock.
func (t *Table) refusesRule(now int64, c *Call) bool {
	if t.rules.lacksNumber(c.Rule) && c.Mode != algorithm.Peek {
		t.noteRefusal()
		return true
	}
	if t.rules.isFree(c.Rule) || !c.Kind().NeedsQuota() || !t.has(c.Partition) {
		return false
	}
	p := &t.partitions[c.Partition]
	decides := p.phase == Holding && now <= t.until.Load()
	if !decides || p.memory.fits(bytesOfRule(c.Rule), withinMargin) {
		return false
	}
	t.reclaim(p, c.ID, now)
	t.noteRefusal()
	return true
}

// insert adds a counter for which there is room.
func (t *Table) insert(p *partition, id ID, name []byte, rule *algorithm.Rule, state *algorithm.State) {
	s := p.segment(id.Lo)
	c := slot{id: id, rule: changedLabel(t.rules.acquire(rule)) | spellingLabel(name), name: t.prefixes.store(&s.names, name)}
	c.setLine(p.lineFor(rule))
	p.write(&c, rule, state, p.logs.allocate(id, shapeOf(state)))
	s.slots.insert(c)
	p.used++
}

func (p *partition) fits(id ID, name int) bool {
	s := p.segment(id.Lo)
	return s != nil && s.fits(name)
}

// reclaim tries to make room by dropping counters that equal fresh ones from the
// new counter's segment, a few at a time, and asks the sweep to do the same
// everywhere.
func (t *Table) reclaim(p *partition, id ID, now int64) bool {
	timing.Signal(t.pressed)
	s := p.segment(id.Lo)
	if now < p.fullUntil || s == nil {
		return false
	}
	dropped, next, _ := t.dropFresh(p, s, now, max(s.next, s.low), reclaimSlots)
	s.next = next
	if dropped == 0 {
		p.fullUntil = now + reclaimPause
	}
	t.layout.compact(p, s)
	return dropped > 0
}
