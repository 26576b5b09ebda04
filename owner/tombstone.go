package owner

// A tombstone is a counter that is created, or kept after its usage would have expired, only to carry the mark of a
// reset. There may be usage that the holder lacks: on a frozen node, on a disk, or in a fallback report.
//
// Most resets have no such usage, for example when an application resets a limit at every login.
// So tombstones have a small budget of their own. A counter stays in that budget until its mark expires.

// tombstoneDivisor limits tombstones to 1/32 of the memory.
const tombstoneDivisor = 32

// tombstoneBytes returns the memory for a tombstone, including the room that its segment keeps for growth.
func tombstoneBytes(name []byte) int64 { return markBytes + 2*(slotSize+int64(nameSize(name))) }

// createTombstone creates the absent counter of a reset. It returns nil if there is no room.
func (t *Table) createTombstone(p *partition, now int64, c *Call) *slot {
	if !t.hasRoomForTombstone(c.Counter) {
		return nil
	}
	s, err := t.slotFor(p, now, c, withinBound)
	if err != nil {
		return nil
	}
	t.addTombstone(p, s, c.Counter)
	return s
}

// keepAsTombstone makes an existing counter a tombstone, and reports false if there is no room.
func (t *Table) keepAsTombstone(p *partition, s *slot) bool {
	name := t.prefixes.nameOf(p.segment(s.id.Lo), s)
	if s.rule&tombstone == 0 && t.hasRoomForTombstone(name) {
		t.addTombstone(p, s, name)
	}
	return s.rule&tombstone != 0
}

func (t *Table) hasRoomForTombstone(name []byte) bool {
	needed := t.marking.tombstoneBytes.Load() + tombstoneBytes(name)
	return needed <= t.memory.max/tombstoneDivisor && !t.memory.tight()
}

// addTombstone counts a counter toward the budget for tombstones.
func (t *Table) addTombstone(p *partition, s *slot, name []byte) {
	s.rule |= tombstone
	t.countTombstoneBytes(p, tombstoneBytes(name))
}

// releaseTombstone takes a counter out of the budget for tombstones, if it is a tombstone.
func (t *Table) releaseTombstone(p *partition, at position) {
	s := at.slot()
	if s.rule&tombstone != 0 {
		s.rule &^= tombstone
		t.countTombstoneBytes(p, -tombstoneBytes(t.prefixes.nameOf(at.seg, s)))
	}
}

func (t *Table) countTombstoneBytes(p *partition, n int64) {
	p.tombstoneBytes += n
	t.marking.tombstoneBytes.Add(n)
}
