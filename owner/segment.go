package owner

import "unsafe"

// segment is the counters of a range of IDs: a table of its own, so small that
// building it anew holds up no call. It is never resized. One that is full or littered
// is replaced by a new one, or by two of half the range.
//
// at, homes and depth of its slots do not change, so that Table.prefetch may read
// them without the partition's lock. All else is guarded by that.
type segment struct {
	low   uint64 // the least Lo of the range
	slots slots
	names names

	next     uint64 // where reclaim goes on
	expected int32  // counters that Expect has announced
	text     int32  // and bytes of their names
}

const (
	segmentSize = int64(unsafe.Sizeof(segment{}))

	// A segment that needs more room is split when it has so many counters
	// (Table.large), or so many bytes of names. To build one of that size takes
	// 0.2 ms. Half of that would be enough, but the garbage collector looks at each.
	segmentCounters = 1 << 12
	segmentText     = 1 << 18
)

// fits says that another counter with so many bytes of name has room.
func (s *segment) fits(name int) bool {
	return len(s.slots.at) > 0 && !s.slots.full() && name <= s.names.free()
}

// expectedText estimates how many bytes the names of the expected counters take, from a sample of so many names
// of so many bytes.
func (s *segment) expectedText(sample, bytes int) int {
	estimate := int64(s.expected) * int64(bytes) / int64(sample)
	return int(min(int64(s.text), estimate*17/16))
}

// wasteful says that the segment, built anew, would need an n-th part less of room.
func (s *segment) wasteful(part int) bool {
	return s.slots.sparse(part) || s.names.littered(part) || s.names.sparse()
}

// end is the least Lo behind the range; false when there is none.
func (s *segment) end() (lo uint64, more bool) {
	lo = s.low + 1<<(64-s.slots.depth)
	return lo, lo > s.low
}

func (s *segment) bytes() int64 { return segmentSize + s.slots.bytes() + s.names.bytes() }

func (s *segment) source() source { return source{s.slots.at, &s.names} }

// source is counters, in order and with gaps, and where their names lie.
type source struct {
	counters []slot
	names    *names
}

// draft is a segment to be. What it will take is known before it is made.
type draft struct {
	low       uint64
	slots     slots
	positions int // in the array of slots
	text      int // bytes for names: enough if those to come are as long as these
	from      [2]source

	leastText int // bytes for the names that are known
}

// planned is a segment of that range for the counters of one or two sources, the
// lower first, and for more of them, with names of so many bytes in all. It has room to grow.
func planned(low uint64, depth uint8, more, names int, from ...source) draft {
	d := drafted(low, depth, names, from...)
	if counters := d.slots.used + more; counters > 0 {
		d.setHomes(roomy(counters))
		d.text = inPages(d.leastText * max(capacityOf(d.slots.homes), counters) / counters)
	}
	return d
}

// plannedExactly is a segment for the counters of s and for more of them, without room to grow.
func plannedExactly(s *segment, more, names int) draft {
	d := drafted(s.low, s.slots.depth, names, s.source())
	d.setHomes(snug(d.slots.used + more))
	d.text = inPages(d.leastText)
	return d
}

// drafted is a draft that has counted its sources, but has no size yet.
func drafted(low uint64, depth uint8, names int, from ...source) draft {
	d := draft{low: low, slots: slots{depth: depth}, leastText: names}
	copy(d.from[:], from)
	for _, f := range from {
		for i := range f.counters {
			if c := &f.counters[i]; c.rule != 0 {
				d.slots.used++
				d.leastText += nameSize(f.names.at(c.nameAt()))
			}
		}
	}
	return d
}

func (d *draft) setHomes(homes int) {
	d.slots.homes = homes
	d.positions = max(homes, d.lay(nil)) + tail
}

// halves are the segments of the lower and the upper half of the range.
func (s *segment) halves() (low, high draft) {
	depth := s.slots.depth + 1
	middle := s.low + 1<<(64-depth)
	i := s.slots.from(middle)
	low = planned(s.low, depth, 0, 0, source{s.slots.at[:i], &s.names})
	high = planned(middle, depth, 0, 0, source{s.slots.at[i:], &s.names})
	return low, high
}

func (d *draft) bytes() int64 { return segmentSize + int64(d.positions)*slotSize + int64(d.text) }

// build makes the segment. Its names lie in the order of its counters.
func (d *draft) build() *segment {
	s := &segment{low: d.low, slots: d.slots}
	if d.positions > 0 {
		s.slots.at = make([]slot, d.positions)
		s.names.text = make([]byte, 0, d.text)
		d.lay(s)
	}
	return s
}

// lay copies the counters to their positions in s and returns the first position
// behind the last; without s it only measures.
func (d *draft) lay(s *segment) (end int) {
	for _, f := range d.from {
		for k := range f.counters {
			c := &f.counters[k]
			if c.rule == 0 {
				continue
			}
			i := max(end, d.slots.home(c.id.Lo))
			if s != nil {
				s.slots.at[i] = *c
				s.slots.at[i].setNameAt(s.names.add(f.names.at(c.nameAt())))
			}
			end = i + 1
		}
	}
	return end
}
