package transfer

import "github.com/ringlimit/ringlimit/owner"

// Store is what a core needs of an [owner.Table], which documents these methods. The driver and the simulation wrap the
// table to watch it.
type Store interface {
	// SetPhase changes a partition's phase. From that moment on, the store decides only if the phase is Holding.
	SetPhase(partition int, phase owner.Phase)
	SetIntactSince(partition int, since int64)
	BeginLine(partition int, line owner.Line, apart bool)
	MarkComplete(partition int)

	Export(partition int, now int64, from owner.Cursor, most int) (entries []owner.Entry, next owner.Cursor, done bool)
	ExportThese(partition int, now int64, ids []owner.ID) []owner.Entry
	ExportHolds(partition int, now int64) []owner.Hold
	ExportChecks(partition int, from uint64) (ids []owner.CheckID, next uint64)

	Expect(partition int, counters, names int)
	// Import merges counters. Its error says which of them are unusable; the others are merged.
	Import(partition int, now int64, entries []owner.Entry) error
	ImportHolds(partition int, now int64, holds []owner.Hold)
	ImportChecks(partition int, ids []owner.CheckID)

	Size(partition int) (counters, names int)
	HasRoomFor(partitions int) bool
	HasMarks(partition int) bool
	Tallied(partition int) []owner.ID
	ExpectReports(now int64)
}

// Registry has what the requests of this node hold: a *hold.Registry.
type Registry interface {
	// Has reports whether there is anything In the partition.
	Has(partition int) bool
	In(partition int, now int64) []owner.Hold
	// PartitionsWithHolds is like Has for all partitions, but leaves out fallback reports.
	PartitionsWithHolds() []int
}

// noRegistry is that of a node whose requests hold nothing.
type noRegistry struct{}

func (noRegistry) Has(int) bool               { return false }
func (noRegistry) In(int, int64) []owner.Hold { return nil }
func (noRegistry) PartitionsWithHolds() []int { return nil }

const (
	exportAtOnce = 16  // counters, before it is checked how long their logs are
	stampsWorth  = 128 // stamps of a log weigh as much as another counter
	reportsWorth = 4   // and so do this many counted reports
)

// Chunk is some of a partition's counters.
type Chunk struct {
	Entries []owner.Entry
	Next    owner.Cursor // where the next chunk begins
	More    bool         // there is one
	// With the first chunk, about how many counters all chunks bring and of how
	// many bytes their names are; else 0. The answer to a question has only Counters.
	Counters, Names int
	// With the last chunk for a new owner, the holds that the sender knows of: its own, and as an owner those of all.
	Holds []owner.Hold
	// The latest checks that the counters may contain, except those that earlier chunks have brought.
	Checks []owner.CheckID
}

// setOrigin says where the counters come from. Those that are firsthand stay so.
func (k *Chunk) setOrigin(from owner.Origin) {
	for i := range k.Entries {
		if e := &k.Entries[i]; e.Origin != owner.Firsthand {
			e.Origin = from
		}
	}
}

// mostPromptMembers is the largest number of members whose silence is noticed within the 3 seconds for which the store
// waits. Members get their heartbeats in turn, and one counts as silent when it has missed two.
const mostPromptMembers = 12

// noteSilentMembers tells the store if any member that may still be running does not answer directly, or if there are
// too many members to know that in time.
func (c *Core) noteSilentMembers() {
	running := 0
	for i := range c.view.members {
		m := &c.view.members[i]
		if m.Stopped {
			continue
		}
		running++
		if running > mostPromptMembers || m.missed > 1 || m.State == Dead || c.links.Broken(m.ID) {
			c.cfg.Store.ExpectReports(c.now)
			return
		}
	}
}

func (c *Core) export(p int, from owner.Cursor) Chunk {
	entries, next, done := c.cfg.Store.Export(p, c.now, from, c.cfg.Chunk)
	chunk := Chunk{Entries: entries, Next: next, More: !done}
	if from == 0 {
		chunk.Counters, chunk.Names = c.cfg.Store.Size(p)
	}
	return chunk
}

// exportThese exports the first n of these counters: all of them, unless their
// logs are so long that they would fill more than a message.
func (c *Core) exportThese(p int, ids []owner.ID) (entries []owner.Entry, n int) {
	for heavy := 0; n < len(ids) && heavy < c.cfg.Chunk; {
		some := ids[n:min(n+exportAtOnce, len(ids))]
		more := c.cfg.Store.ExportThese(p, c.now, some)
		if len(some) == len(ids) {
			return more, len(ids) // the usual batch is small, and needs no copy
		}
		entries, n, heavy = append(entries, more...), n+len(some), heavy+weight(more)
	}
	return entries, n
}

// weight is how many counters these are worth in a message.
func weight(entries []owner.Entry) int {
	w := len(entries)
	for i := range entries {
		branches, branchStamps := entries[i].Branching.Size()
		w += branches + (len(entries[i].State.Log)+branchStamps)/stampsWorth + len(entries[i].Reports)/reportsWorth
	}
	return w
}

// take merges counters that the partition's replica node may lack.
func (c *Core) take(p int, chunk *Chunk) {
	if r := c.parts[p].round; r != nil && len(chunk.Entries) > 0 {
		r.came = true
	}
	c.importChunk(p, chunk)
}

// importChunk merges counters. The unusable among them do not keep the others out.
func (c *Core) importChunk(p int, chunk *Chunk) {
	if chunk.Counters > 0 {
		// Mostly they are those that are here already, in a replica.
		counters, names := c.cfg.Store.Size(p)
		c.cfg.Store.Expect(p, chunk.Counters-counters, chunk.Names-names)
	}
	if len(chunk.Checks) > 0 {
		c.cfg.Store.ImportChecks(p, chunk.Checks)
	}
	if err := c.cfg.Store.Import(p, c.now, chunk.Entries); err != nil {
		c.do(Complain{p, err})
	}
	if len(chunk.Holds) > 0 {
		c.cfg.Store.ImportHolds(p, c.now, chunk.Holds)
	}
}
