package transferrpc

import (
	"errors"
	"math"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/hold/holdrpc"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Counters are encoded by hand, because a join moves a million of them. Their form is
// said in peer.proto, at Chunks; owner.AppendEntry writes one.

// chunks joins the counters of all items of a message.
func (e *encoder) chunks(chunks []*transfer.Chunk) *peerpb.Chunks {
	b, index := e.counters[:0], uint32(0)
	var held map[uint32]int64
	lines := e.lines[:0]
	for _, k := range chunks {
		if e.introduce(k.Entries); e.err != nil {
			return nil
		}
		for i := range k.Entries {
			entry := k.Entries[i]
			entry.Rule = entry.Rule.WithoutNominal()
			b = owner.AppendEntry(b, &entry)
			lines = owner.AppendLines(lines, &entry)
			if entry.Held > 0 {
				if held == nil {
					held = map[uint32]int64{}
				}
				held[index] = entry.Held
			}
			index++
		}
		if len(b)+len(lines) > maxCounters {
			e.err = errTooLarge
			return nil
		}
	}
	if e.counters = b; cap(b) > maxKept {
		e.counters = nil
	}
	e.lines = lines
	if cap(lines) > maxKept {
		e.lines = nil
	}
	if !owner.HasLines(lines) {
		lines = nil
	}
	return &peerpb.Chunks{
		Checks:        checksOf(chunks),
		CheckCounts:   column(chunks, func(k **transfer.Chunk) uint32 { return uint32(len((*k).Checks)) }),
		Holds:         holdsOf(chunks),
		Counters:      b,
		Held:          held,
		Lines:         lines,
		Marks:         marksOf(chunks),
		Fallbacks:     fallbacksOf(chunks),
		Lengths:       column(chunks, func(k **transfer.Chunk) uint32 { return uint32(len((*k).Entries)) }),
		Nexts:         column(chunks, func(k **transfer.Chunk) uint64 { return uint64((*k).Next) }),
		Mores:         column(chunks, func(k **transfer.Chunk) bool { return (*k).More }),
		TotalCounters: column(chunks, func(k **transfer.Chunk) uint32 { return bounded((*k).Counters) }),
		TotalNames:    column(chunks, func(k **transfer.Chunk) uint32 { return bounded((*k).Names) }),
	}
}

func holdsOf(chunks []*transfer.Chunk) (all map[uint32]*peerpb.Holds) {
	for i, k := range chunks {
		if len(k.Holds) == 0 {
			continue
		}
		if all == nil {
			all = map[uint32]*peerpb.Holds{}
		}
		all[uint32(i)], _ = holdrpc.Encode(k.Holds)
	}
	return all
}

func checksOf(chunks []*transfer.Chunk) (all []uint32) {
	for _, k := range chunks {
		for _, id := range k.Checks {
			all = append(all, uint32(id))
		}
	}
	return all
}

// bounded is a count as it travels.
func bounded(n int) uint32 { return uint32(min(uint64(max(n, 0)), math.MaxUint32)) }

// chunks is those of a message that are yet to be read.
type chunks struct {
	*decoder
	from    *peerpb.Chunks
	rest    []byte        // of the counters
	entries []owner.Entry // room for them
	checks  []uint32
}

// chunks checks that there can be as many counters as n chunks claim.
func (d *decoder) chunks(from *peerpb.Chunks, n int) chunks {
	c := chunks{decoder: d, from: from, rest: from.GetCounters(), checks: from.GetChecks()}
	if !d.fits("chunks", n, maxItems, len(from.GetLengths()), len(from.GetNexts()), len(from.GetMores()), len(from.GetTotalCounters()), len(from.GetTotalNames()), len(from.GetCheckCounts())) {
		return c
	}
	total := uint64(0)
	for _, length := range from.GetLengths() {
		total += uint64(length)
	}
	if total > uint64(len(c.rest)/minCounter) {
		d.fail("chunks: claim %d counters in %d bytes", total, len(c.rest))
		return c
	}
	c.entries = make([]owner.Entry, total)
	for index, held := range from.GetHeld() {
		if uint64(index) >= total || held < 0 {
			d.fail("chunks: claim that %d units are lent of counter %d of %d", held, index, total)
			break
		}
		c.entries[index].Held = held
	}
	rest, err := owner.ReadLines(from.GetLines(), c.entries)
	if err != nil || len(rest) > 0 {
		d.fail("chunks: the lines do not fit the %d counters", total)
	}
	c.readMarks()
	c.readFallbacks()
	return c
}

// next reads the i-th chunk, which is of that partition. The names of its counters stay in
// the message.
func (c *chunks) next(i int, partition uint32) (k transfer.Chunk) {
	if c.err != nil {
		return k
	}
	if n := at(c.from.GetLengths(), i); n > 0 {
		k.Entries, c.entries = c.entries[:n:n], c.entries[n:]
	}
	for j := range k.Entries {
		var err error
		if c.rest, err = c.counter(c.rest, int(partition), &k.Entries[j]); err != nil {
			c.fail("chunks: counter %d of partition %d: %w", j, partition, err)
			return k
		}
	}
	if holds := c.from.GetHolds()[uint32(i)]; holds != nil {
		var err error
		if k.Holds, err = holdrpc.Decode(holds, int(partition), c.known.Locate); err != nil {
			c.fail("chunks: partition %d: %w", partition, err)
		}
	}
	k.Next, k.More = owner.Cursor(at(c.from.GetNexts(), i)), at(c.from.GetMores(), i)
	k.Counters, k.Names = int(at(c.from.GetTotalCounters(), i)), int(at(c.from.GetTotalNames(), i))
	k.Checks = c.nextChecks(at(c.from.GetCheckCounts(), i))
	return k
}

func (c *chunks) nextChecks(count uint32) (ids []owner.CheckID) {
	if uint64(count) > uint64(len(c.checks)) {
		c.fail("chunks: claim %d checks, of %d that are left", count, len(c.checks))
		return nil
	}
	for _, id := range c.checks[:count] {
		ids = append(ids, owner.CheckID(id))
	}
	c.checks = c.checks[count:]
	return ids
}

// end checks that nothing is left over.
func (c *chunks) end() {
	if len(c.rest) > 0 {
		c.fail("chunks: %d bytes are left over", len(c.rest))
	}
}

func (d *decoder) counter(b []byte, partition int, e *owner.Entry) (rest []byte, err error) {
	rule, rest, err := owner.CutEntry(b, e)
	if err != nil {
		return nil, err
	}
	e.ID = d.known.Seed.ID(e.Name)
	if d.known.Partition(e.ID.Hi) != partition {
		return nil, errors.New("belongs to another partition")
	}
	e.Rule, err = d.rule(rule)
	return rest, err
}

// Locate is a holdrpc.Locate.
func (c *Counters) Locate(counter []byte) (owner.ID, int) {
	id := c.Seed.ID(counter)
	return id, c.Partition(id.Hi)
}
