package owner

import "math/bits"

// manyCounters is the number of new counters for which a segment is built in one step. Fewer are added one by one.
const manyCounters = 32

// prepare makes room for many counters at once, segment by segment as far as they come in order. A segment that
// grew with each counter would be crowded at one end. prepare takes the partition's lock.
//
// The segments get no room to grow. A copy of a partition therefore takes no more memory than its holder has
// set aside for it.
func (l layout) prepare(p *partition, entries []Entry) {
	for len(entries) >= manyCounters {
		entries = entries[l.prepareSegment(p, entries):]
	}
}

// prepareSegment returns how many of the entries it has dealt with.
func (l layout) prepareSegment(p *partition, entries []Entry) (seen int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.segment(entries[0].ID.Lo)
	if s == nil || !p.phase.receives() {
		return len(entries)
	}
	more, names := 0, 0
	spare := 0 // makeRoom asks for room for a whole name
	for ; seen < len(entries) && p.segment(entries[seen].ID.Lo) == s; seen++ {
		e := &entries[seen]
		if _, found := s.slots.find(e.ID); !found {
			size := usualStoredSize(e.Name)
			more++
			names += size
			spare = max(spare, maxStoredSize(e.Name)-size)
		}
	}
	switch {
	case more < manyCounters:
		return seen
	case s.slots.used+more <= capacityOf(s.slots.homes) && names+spare <= s.names.free():
		return seen
	case s.slots.used+more > l.large && l.divisible(p, s) && l.split(p, s, beyondBound):
		return 0
	case int(s.expected) > more:
		names = max(names, s.expectedText(more, names))
		more = int(s.expected)
	}
	l.replace(p, s, plannedExactly(s, min(more, 2*l.large), names+spare), beyondBound)
	return seen
}

// expect divides a partition into enough segments for so many more counters, and tells each segment how many it will get.
func (l layout) expect(p *partition, counters, names int) {
	depth := uint8(bits.Len(uint(max((p.used+counters)/l.large, names/segmentText))))
	if p.used == 0 {
		p.empty()
		d := divided(depth)
		p.dir.Store(&d)
		p.memory.add(d.bytes())
	}
	for lo, more := uint64(0), true; more; {
		s := p.segment(lo)
		if s.slots.depth < depth && l.split(p, s, beyondBound) {
			continue
		}
		expected := counters
		if s.slots.depth > 0 { // some segments get more than the average
			expected = counters>>s.slots.depth*17/16 + 1
		}
		s.expected = int32(expected)
		s.text = int32(names>>s.slots.depth*17/16 + 1)
		lo, more = s.end()
	}
}
