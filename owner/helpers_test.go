package owner

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// start is when tests begin: away from the boundary of any usual window.
const start = int64(1_700_000_007_000_000_000)

func mustRule(t fataler, s limit.Spec) *algorithm.Rule {
	t.Helper()
	r, err := algorithm.NewRule(s)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return r
}

func per(n int64, window time.Duration, a limit.Algorithm) limit.Spec {
	return limit.Spec{Algorithm: a, Limit: n, Window: window}
}

// holding is a table that holds all its partitions.
func holding(cfg Config) *Table {
	t := NewTable(cfg)
	for p := range t.partitions {
		t.SetPhase(p, Holding)
	}
	return t
}

// on is a charge of one unit to the counter with that name.
func on(t *Table, name string, r *algorithm.Rule) *Call {
	c := &Call{Charge: algorithm.Charge{Counter: []byte(name), Rule: r, Cost: 1}}
	c.ID = Seed(7).ID(c.Counter)
	c.Partition = int(c.ID.Hi % uint64(len(t.partitions)))
	return c
}

// answer is Decide with the verdict as a value.
func answer(t *Table, now int64, c *Call) (v limit.Verdict, err error) {
	err = t.Decide(now, c, &v)
	return v, err
}

// key returns the name of a counter. Three in four names have one of three prefixes.
func key(i int) string {
	return fmt.Sprintf("%sclient-%d", [...]string{"", "one\x00", "two\x00", "three\x00"}[i&3], i)
}

// eachSlots is how many counters each visits before it begins a new walk.
const eachSlots = 512

// each calls fn with every counter of a partition until it returns false. Like an
// export it walks in chunks, and lets the lock go between them.
func each(t *Table, p int, fn func(name []byte, rule *algorithm.Rule, s algorithm.State) bool) {
	pt := &t.partitions[p]
	goOn := true
	for from, done := uint64(0), false; goOn && !done; {
		visited := 0
		pt.mu.Lock()
		from, done = pt.walk(from, func(seg *segment, s *slot) bool {
			rule := t.rules.at(s.rule.number())
			goOn = goOn && fn(t.prefixes.nameOf(seg, s), rule, pt.state(s, rule))
			visited++
			return goOn && visited < eachSlots
		})
		pt.mu.Unlock()
	}
}

// fataler is a *testing.T or a *rapid.T.
type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

// check fails the test unless the table's invariants hold: what is counted
// equals what is there.
func check(t fataler, tab *Table) {
	t.Helper()
	var bytes, sampled, samples, tombstones int64
	prefixNames := map[uint64]int{}
	refs := map[uint32]int64{}
	for i := range tab.partitions {
		p := &tab.partitions[i]
		p.mu.Lock()
		checkDirectory(t, p)
		for seg := range p.directory().all() {
			checkSlots(t, &seg.slots)
			checkNames(t, tab, seg, prefixNames)
			for k := range seg.slots.at {
				if n := seg.slots.at[k].rule.number(); n != 0 {
					refs[n]++
				}
				if s := &seg.slots.at[k]; s.rule&tombstone != 0 {
					tombstones += tombstoneBytes(tab.prefixes.nameOf(seg, s))
				}
			}
		}
		checkLogs(t, tab, p)
		own := p.bytes() + markBytes*int64(len(p.marks.m)) + pastLoanBytes*int64(len(p.pastLoans.m))
		own += totalBytes * int64(len(p.totals.m))
		for _, y := range p.tallies {
			bytes += y.bytes()
		}
		for _, reports := range p.reports.byCounter.m {
			own += countedReportBytes * int64(len(reports))
		}
		for _, b := range p.branchings.m {
			own += b.bytes
		}
		bytes += own
		if p.phase == Holding {
			sampled += own
			samples++
		}
		p.mu.Unlock()
	}
	if m := &tab.memory; m.sampled.Load() != sampled || m.samples.Load() != samples {
		t.Fatalf("the sample is %d bytes in %d partitions, want %d in %d", m.sampled.Load(), m.samples.Load(), sampled, samples)
	}
	for i, e := range tab.prefixes.entries {
		if want := prefixNames[uint64(i+1)]; e.names != want || (e.text == "") != (want == 0) {
			t.Fatalf("prefix %q counts %d names, want %d", e.text, e.names, want)
		}
	}
	var bytesOfRules int64
	for n := range refs {
		bytesOfRules += bytesOfRule(tab.rules.at(n))
	}
	bytes += max(bytesOfRules-uncountedRuleBytes, 0)
	if used := tab.memory.used.Load(); used != bytes {
		t.Fatalf("%d bytes are accounted for, there are %d", used, bytes)
	}
	if counted := tab.marking.tombstoneBytes.Load(); counted != tombstones {
		t.Fatalf("%d bytes of tombstones are accounted for, there are %d", counted, tombstones)
	}
	for n, e := range tab.rules.current.Load().entries {
		if e != nil && e.refs.Load() != refs[uint32(n)] {
			t.Fatalf("rule %d has %d references, %d slots bear it", n, e.refs.Load(), refs[uint32(n)])
		}
		if e == nil && refs[uint32(n)] != 0 {
			t.Fatalf("rule %d was forgotten, %d slots bear it", n, refs[uint32(n)])
		}
	}
}

func checkSlots(t fataler, s *slots) {
	t.Helper()
	used, end, lo := 0, 0, uint64(0)
	for i := range s.at {
		c := &s.at[i]
		if c.rule == 0 {
			if *c != (slot{}) {
				t.Fatalf("the empty place %d is not clean: %+v", i, *c)
			}
			end = i + 1
			continue
		}
		used++
		if home := s.home(c.id.Lo); home > i || home < end {
			t.Fatalf("the counter at %d with home %d is cut off by the gap before %d", i, home, end)
		}
		if c.id.Lo < lo {
			t.Fatalf("the counter at %d is out of order", i)
		}
		lo = c.id.Lo
		if at, ok := s.find(c.id); !ok || at != i {
			t.Fatalf("find says %d, %v for the counter at %d", at, ok, i)
		}
	}
	if used != s.used {
		t.Fatalf("%d counters are there, %d are counted", used, s.used)
	}
}

// checkDirectory sees that the segments cover all IDs, one after the other, and
// that each counter is in its own.
func checkDirectory(t fataler, p *partition) {
	t.Helper()
	used, low, d := 0, uint64(0), p.directory()
	for s := range d.all() {
		if s.low != low {
			t.Fatalf("a segment begins at %x; want %x", s.low, low)
		}
		for i := range len(d) >> s.slots.depth {
			if d[d.index(low)+i].Load() != s {
				t.Fatalf("an entry of the segment from %x on leads elsewhere", low)
			}
		}
		for i := range s.slots.at {
			if c := &s.slots.at[i]; c.rule != 0 && d.of(c.id.Lo) != s {
				t.Fatalf("a counter of %x is in the segment from %x on", c.id.Lo, s.low)
			}
		}
		used += s.slots.used
		low, _ = s.end()
	}
	if low != 0 || used != p.used {
		t.Fatalf("the segments end at %x and have %d counters; %d are counted", low, used, p.used)
	}
}

func checkNames(t fataler, tab *Table, seg *segment, prefixNames map[uint64]int) {
	t.Helper()
	live := 0
	for i := range seg.slots.at {
		if s := &seg.slots.at[i]; s.rule != 0 {
			name := tab.prefixes.nameOf(seg, s)
			if id := Seed(7).ID(name); id != s.id {
				t.Fatalf("the counter at %d has the name of another, %q", i, name)
			}
			stored := seg.names.at(s.nameAt())
			live += nameSize(stored)
			number, _ := binary.Uvarint(stored)
			prefixNames[number]++
		}
	}
	if got := seg.names.live(); got != live {
		t.Fatalf("%d bytes of names are counted as used, %d are", got, live)
	}
}

func checkLogs(t fataler, tab *Table, p *partition) {
	t.Helper()
	blocks := 0
	p.walk(0, func(_ *segment, s *slot) bool {
		if b := logOf(s, tab.rules.at(s.rule.number())); b != 0 {
			blocks++
			if owner := *p.logs.counter(b); owner != s.id {
				t.Fatalf("the log of %v belongs to another", s.id)
			}
		}
		return true
	})
	for k := range p.logs.classes {
		blocks -= p.logs.classes[k].blocks
	}
	if blocks != 0 {
		t.Fatalf("%d more logs are used than there are", blocks)
	}
}
