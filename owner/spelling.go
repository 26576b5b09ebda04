package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// A counter's name has several spellings with the same ID; see package counter. The table keeps the greatest
// spelling that it has seen. A slot's label has the spelling, so that a check need not read the name.

// spellingLabel returns the flags for a name.
func spellingLabel(name counter.Name) label { return label(name.Spelling()) << spellingShift }

// respellFor keeps the spelling of a decided call, if that is greater than the counter's. Only a charge makes a key
// readable, so that a peek at a hidden counter or a refund does not reveal its key.
func (t *Table) respellFor(p *partition, has label, c *Call, v *limit.Verdict) {
	name := counter.Name(c.Counter)
	switch has.spelling() {
	case counter.Linked:
	case counter.Secret:
		if name.MayBeLinked() {
			t.respell(p, has, c.ID, name)
		}
	case counter.Readable:
		if name.MayBeSecret() {
			t.respell(p, has, c.ID, name)
		}
	case counter.Hidden:
		if c.Mode == algorithm.Take && v.Allowed || name.MayBeSecret() {
			t.respell(p, has, c.ID, name)
		}
	}
}

// respell replaces the name of a counter that has the given label, if the new spelling is greater. It may move the
// counter's slot.
func (t *Table) respell(p *partition, has label, id ID, name []byte) {
	next := spellingLabel(name)
	if next <= has&spellingFlags || !t.layout.roomInSegment(p, id, name, beyondBound) {
		return
	}
	at, found := p.find(id)
	if !found {
		return
	}
	s := at.slot()
	wasTombstone := s.rule&tombstone != 0
	t.releaseTombstone(p, at)
	t.prefixes.release(at.seg.names.at(s.nameAt()))
	at.seg.names.drop(s.nameAt())
	s.setNameAt(t.prefixes.store(&at.seg.names, name))
	s.rule = s.rule&^spellingFlags | next | changed
	if wasTombstone {
		t.addTombstone(p, s, name)
	}
}

// HidesKey reports whether the table has the counter, or a replica of it, under a name that does not show its key.
func (t *Table) HidesKey(partition int, id ID) bool {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	at, found := p.find(id)
	return found && at.slot().rule.spelling() != counter.Readable
}
