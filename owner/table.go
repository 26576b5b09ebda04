package owner

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// Config says how large a table is.
type Config struct {
	Partitions int          // at least 1
	Memory     int64        // bytes for counters and holds; 0 means DefaultMemory
	Now        func() int64 // Unix nanoseconds, for the sweep; nil means a clock of its own
	// HoldRoom is how many bytes holds may take even if counters have filled Memory. They get a 32nd of Memory
	// in any case, but in a small table that does not even cover one requester's records in every partition.
	HoldRoom int64
	// RestoreMemory is how many bytes the table may use before it counts as overfull, if that is more than Memory.
	RestoreMemory int64
	// Seed is what names are hashed by. Calls that were hashed by an earlier seed make no counters,
	// which nobody would find again. nil: the seed never changes.
	Seed *SharedSeed
	// NoCopies says that the counters never leave this table, so that refunds need no marks.
	NoCopies bool
	// QuotaPercent is the percentage of a quota that causes a [QuotaEvent]. 0 turns all such events off.
	QuotaPercent int
	// Refused, unless it is nil, is called whenever a new counter finds no room. It must not block or use the table.
	Refused func()
}

// DefaultMemory is room for over ten million counters with short names.
const DefaultMemory = 1 << 30

// Table is the counters of this node. It is safe for concurrent use.
type Table struct {
	// Every decision reads these, and they hardly ever change.
	partitions []partition
	until      atomic.Int64 // no decision is made as of later

	quotaPercent int64

	_ [64]byte // keeps what changes often off their cache line

	rules     registry
	prefixes  prefixes
	memory    memory
	layout    layout
	now       func() int64
	seed      *SharedSeed // may be nil
	onRefusal func()      // may be nil

	sweeping sync.Mutex // guards cursor
	cursor   int        // the partition to sweep next
	pressed  chan struct{}

	lastShortened atomic.Uint32 // the partition that shortenUntil has tried last

	dropped, refused  atomic.Int64
	struck, abandoned atomic.Int64
	lostQuotaEvents   atomic.Int64
	countsApart       atomic.Bool // see CountApart
	branchBytes       atomic.Int64
	withHolds         atomic.Int64 // partitions that TendHolds has to visit
	claimBytes        atomic.Int64 // the part of memory.held that claims take
	reportsExpectedAt atomic.Int64 // see Table.ExpectReports

	borrowing borrowing
	marking   marking
	resets    recentResets
}

// NewTable makes a table in which every partition is in phase None.
func NewTable(cfg Config) *Table {
	t := &Table{
		partitions:   make([]partition, max(1, cfg.Partitions)),
		quotaPercent: int64(cfg.QuotaPercent),
		memory:       memory{max: cfg.Memory, holdRoom: cfg.HoldRoom, restoreMax: cfg.RestoreMemory},
		now:          cfg.Now,
		seed:         cfg.Seed,
		onRefusal:    cfg.Refused,
		layout:       layout{large: segmentCounters, maxText: nameMask},
		pressed:      make(chan struct{}, 1),
	}
	if t.memory.max <= 0 {
		t.memory.max = DefaultMemory
	}
	if t.now == nil {
		t.now = algorithm.NewClock().Now
	}
	for i := range t.partitions {
		t.partitions[i].memory.table = &t.memory
	}
	t.marking.off = cfg.NoCopies
	t.borrowing.sooner = make(chan struct{}, 1)
	t.SetLenders(nil)
	t.rules.init(&t.memory)
	t.DecideUntil(math.MaxInt64)
	return t
}

// DecideUntil bounds the table's decisions: with a later now it answers
// ErrNotHolder, in any phase. A process that stood still goes on as if nothing
// had happened, while another node decides; the bound, compared with the
// caller's reading of the clock, is what stops it. A process that is stopped
// between that reading and the decision decides what was read: as many calls as
// there are goroutines in that gap. A new table has no bound.
func (t *Table) DecideUntil(until int64) {
	t.until.Store(until)
}

// IsCurrentID reports whether the counter of that name is to have this ID.
func (t *Table) IsCurrentID(id ID, name []byte) bool { return t.seed == nil || t.seed.ID(name) == id }

// Phase returns the partition's phase.
func (t *Table) Phase(p int) Phase {
	pt := &t.partitions[p]
	pt.mu.Lock()
	defer pt.mu.Unlock()
	return pt.phase
}

// SetPhase changes the partition's phase. None drops its counters and gives
// their memory back. From Released to Replica, it keeps only what a replica would have.
func (t *Table) SetPhase(p int, ph Phase) {
	var gone directory
	var stamps logs
	pt := &t.partitions[p]
	pt.mu.Lock()
	t.tallies().changePhase(pt, ph)
	switch {
	case pt.phase == Released && ph == Acquiring: // another node may have made refunds since
		pt.clearFlags(firsthand | handedOff)
	case pt.phase == Acquiring && ph == Replica: // the old holder or another owner will go on deciding
		pt.clearFlags(handedOff)
	case pt.phase == Released && ph == Replica:
		t.demote(pt)
	}
	t.noteIntact(pt, ph)
	t.moveClaims(pt, ph)
	if ph == Holding && len(pt.reports.byCounter.m) > 0 {
		pt.reports.renew(t.now())
	}
	pt.phase = ph
	pt.memory.setPhase(ph)
	pt.audited = false
	if ph == None || ph == Replica {
		t.dropHolds(pt)
	}
	if ph == None {
		t.dropMarks(pt)
		pt.dropSpilledTotals()
		t.dropBranchings(pt)
		t.dropAllPastLoans(pt)
		pt.reports.clear(&pt.memory)
		gone, stamps = pt.clear()
		pt.memory.bytes = 0 // forget gives them back
		pt.floor, pt.fullUntil = 0, 0
	}
	pt.mu.Unlock()
	t.forget(gone, stamps)
}

// forget gives back what is out of the partition already.
func (t *Table) forget(gone directory, stamps logs) {
	t.memory.add(-gone.bytes() - stamps.bytes())
	for s := range gone.all() {
		for i := range s.slots.at {
			if c := &s.slots.at[i]; c.rule.number() != 0 {
				t.rules.release(c.rule.number())
				t.prefixes.release(s.names.at(c.nameAt()))
			}
		}
	}
}

// Rule returns a rule that the table has learned, or nil.
func (t *Table) Rule(id algorithm.RuleID) *algorithm.Rule { return t.rules.find(id) }

// Learn makes rules known, several for the cost of one. A rule that no counter uses
// may be forgotten when there are very many.
func (t *Table) Learn(rules ...*algorithm.Rule) { t.rules.learn(rules...) }

// Stats are a table's figures at one moment.
type Stats struct {
	Counters int64 // counters there are
	Bytes    int64 // memory they take, including names, rules, holds and room to grow
	MaxBytes int64 // the value of Bytes at which new counters are refused; see [Table.SetReserve]
	Holding  int   // partitions in phase Holding
	Dropped  int64 // counters dropped because they equalled fresh ones, ever
	Refused  int64 // new counters refused with ErrFull, ever

	Marks int64 // counters that have had a refund or a reset

	Holds     int64 // of counters that this node decides for
	Struck    int64 // holds that were ended because their requester does not have them, ever
	Abandoned int64 // holds that were ended because their requester is gone, ever
}

// Stats takes each partition's lock for a moment.
func (t *Table) Stats() Stats {
	s := Stats{Dropped: t.dropped.Load(), Refused: t.refused.Load(), Struck: t.struck.Load(), Abandoned: t.abandoned.Load()}
	s.Bytes, s.MaxBytes = t.memory.usage()
	s.Marks = t.marking.count.Load()
	for i := range t.partitions {
		p := &t.partitions[i]
		p.mu.Lock()
		s.Counters += int64(p.used)
		if p.phase == Holding {
			s.Holding++
			s.Holds += p.holds.len()
		}
		p.mu.Unlock()
	}
	return s
}
