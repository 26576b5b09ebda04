package transferrpc

import (
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// marksOf collects the marks of a message's counters.
func marksOf(chunks []*transfer.Chunk) *peerpb.Marks {
	all := new(peerpb.Marks)
	index := uint32(0)
	for _, k := range chunks {
		for i := range k.Entries {
			e := &k.Entries[i]
			if m := &e.Mark; m.Returned > 0 {
				all.Marks = append(all.Marks, encodeMark(index, m))
			}
			if e.Origin == owner.Firsthand {
				all.Firsthand = append(all.Firsthand, index)
			}
			index++
		}
	}
	return all
}

func encodeMark(index uint32, m *algorithm.Mark) *peerpb.Mark {
	out := &peerpb.Mark{Place: index, Life: m.Life, Returned: m.Returned, Peak: m.Peak, Until: m.Until, Last: m.Last}
	if m.HasReset {
		resetAt := m.ResetAt
		out.ResetAt = &resetAt
	}
	return out
}

func decodeMark(m *peerpb.Mark) algorithm.Mark {
	return algorithm.Mark{
		Life: m.GetLife(), Returned: m.GetReturned(), Peak: m.GetPeak(), Until: m.GetUntil(), Last: m.GetLast(),
		ResetAt: m.GetResetAt(), HasReset: m.ResetAt != nil,
	}
}

// readMarks gives the counters of a message their marks and origins.
func (c *chunks) readMarks() {
	all := c.from.GetMarks()
	for _, m := range all.GetMarks() {
		if !c.has(m.GetPlace()) {
			return
		}
		c.entries[m.GetPlace()].Mark = decodeMark(m)
	}
	for _, index := range all.GetFirsthand() {
		if !c.has(index) {
			return
		}
		c.entries[index].Origin = owner.Firsthand
	}
}

// has fails the message unless it has a counter at that index.
func (c *chunks) has(index uint32) bool {
	if uint64(index) >= uint64(len(c.entries)) {
		c.fail("chunks: marks name counter %d of %d", index, len(c.entries))
		return false
	}
	return true
}
