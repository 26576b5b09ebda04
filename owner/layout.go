package owner

// layout makes, splits and merges the segments of a table's partitions. Its methods require the partition's lock,
// unless they say otherwise.
type layout struct {
	large   int // counters in a segment that is split, rather than given more room
	maxText int // bytes of names in a segment: slots have 24 bits to point at them
}

// makeRoom sees to it that a counter fits that has that name, and a log of that shape.
func (l layout) makeRoom(p *partition, id ID, name []byte, log block, may admission) bool {
	return l.roomInSegment(p, id, name, may) && p.memory.reserve(p.logs.need(log), may)
}

func (l layout) roomInSegment(p *partition, id ID, name []byte, may admission) bool {
	size := maxStoredSize(name)
	for {
		s := p.segment(id.Lo)
		switch {
		case s == nil:
			if !p.begin(may) {
				return false
			}
		case s.fits(size):
			return true
		case l.divisible(p, s):
			if !l.split(p, s, may) {
				return false
			}
		case s.expected > 0 && l.rebuild(p, s, int(s.expected), size+s.expectedText(1, usualStoredSize(name)), may):
			return true
		default:
			return l.rebuild(p, s, 1, size, may)
		}
	}
}

// begin gives the partition a segment for everything.
func (p *partition) begin(may admission) bool {
	d := divided(0)
	if !p.memory.reserve(d.bytes(), may) {
		return false
	}
	p.dir.Store(&d)
	return true
}

// rebuild replaces a segment by one with room for so many more counters, and for
// names of so many bytes more.
func (l layout) rebuild(p *partition, s *segment, more, names int, may admission) bool {
	return l.replace(p, s, planned(s.low, s.slots.depth, more, names, s.source()), may)
}

// replace builds a draft in the place of a segment.
func (l layout) replace(p *partition, s *segment, d draft, may admission) bool {
	if d.text > l.maxText {
		if d.leastText > l.maxText {
			return false
		}
		d.text = l.maxText
	}
	if !p.memory.reserve(d.bytes()-s.bytes(), may) {
		return false
	}
	n := d.build()
	n.next = s.next
	p.directory().put(n)
	return true
}

// split replaces a segment by two of half its range.
func (l layout) split(p *partition, s *segment, may admission) bool {
	low, high := s.halves()
	dir, entries := p.directory(), 0
	if 1<<low.slots.depth > len(dir) {
		entries = len(dir)
	}
	if !p.memory.reserve(low.bytes()+high.bytes()-s.bytes()+int64(entries)*entrySize, may) {
		return false
	}
	if entries > 0 {
		dir = dir.doubled()
		p.dir.Store(&dir)
	}
	dir.put(low.build())
	dir.put(high.build())
	return true
}

// divisible says that the segment is to be split. Where very many counters agree
// in their leading bits that would be of no use: no segment is made for a range in
// which a 32nd of a segment's counters would be expected.
func (l layout) divisible(p *partition, s *segment) bool {
	large := s.slots.used >= l.large || s.names.live() >= segmentText
	return large && l.large/32<<(s.slots.depth+1) <= p.used
}

// buddy is the other half of the range that s is a half of; nil when that is split
// further.
func (p *partition) buddy(s *segment) *segment {
	if s.slots.depth == 0 {
		return nil
	}
	b := p.segment(s.low ^ 1<<(64-s.slots.depth))
	if b.slots.depth != s.slots.depth {
		return nil
	}
	return b
}

// merge replaces a segment and its buddy by one, if that is far from being split
// again, and returns it; else nil. Two that are fuller than a new one may need more
// room as one.
func (l layout) merge(p *partition, s *segment) *segment {
	b := p.buddy(s)
	if b == nil || s.slots.used+b.slots.used > l.large/4 || s.names.live()+b.names.live() > segmentText/4 {
		return nil
	}
	if b.low < s.low {
		s, b = b, s
	}
	d := planned(s.low, s.slots.depth-1, 0, 0, s.source(), b.source())
	if !p.memory.reserve(d.bytes()-s.bytes()-b.bytes(), withinBound) {
		return nil
	}
	n := d.build()
	p.directory().put(n)
	return n
}

// tidy gives back memory that a segment, and with it perhaps the partition, no
// longer needs.
func (l layout) tidy(p *partition, s *segment) {
	if p.used == 0 {
		p.empty()
		return
	}
	for n := l.merge(p, s); n != nil; n = l.merge(p, s) {
		s = n
	}
	part := usualWaste
	if p.memory.table.tight() {
		part = tightWaste
	}
	if s.wasteful(part) {
		l.rebuild(p, s, 0, 0, withinBound)
	}
}

// empty gives back the arrays of a partition without counters.
func (p *partition) empty() {
	p.memory.add(-p.bytes())
	p.clear()
}

// compact drops the garbage among the names of a segment, if it is worth it.
func (l layout) compact(p *partition, s *segment) {
	if s.names.littered(tightWaste) {
		l.rebuild(p, s, 0, 0, withinBound)
	}
}
