package owner

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
)

// registry numbers the rules, so that a slot names its rule in four bytes that
// the garbage collector need not look at. Rules with the same content have the
// same number. Readers take no lock: each change publishes a new ruleset.
//
// Each counter may have a rule of its own, so the rules that counters use count toward the table's memory.
type registry struct {
	current atomic.Pointer[ruleset]
	memory  *memory

	inUse atomic.Int64 // how many rules have references
	bytes atomic.Int64 // of the rules that have references

	mostInUse int64 // see lacksNumber

	mu    sync.Mutex // held to publish
	bound int        // how many rules without references to hold before they are forgotten
}

// ruleset is immutable, except for the reference counts and the entries whose numbers it has not given
// out: later rulesets share the slice, and fill those. Number 0 is no rule.
type ruleset struct {
	entries []*entry // nil where a rule was forgotten
	numbers cowmap.Map[algorithm.RuleID, uint32]
	full    int // none of entries[1 : 1+full] is nil
}

type entry struct {
	rule *algorithm.Rule
	refs atomic.Int64 // slots that bear the number
}

const (
	// ruleBytes is about what a compiled rule takes on the heap, with its entry in the registry.
	ruleBytes = 512
	// uncountedRuleBytes is the room for rules that a table has in addition to its memory. Most tables need no more.
	uncountedRuleBytes = 1024 * ruleBytes

	// Rules that no counter uses may take a sixteenth of the table's memory in addition, within these bounds.
	minUnusedRules = 1 << 12
	unusedRules    = 1 << 16

	// mostRulesInUse leaves numbers for the unused rules, and as many for the calls that are under way in other partitions.
	mostRulesInUse = maxRuleNumber - 2*unusedRules
)

// bytesOfRule includes the other forms of the rule that are compiled with it.
func bytesOfRule(r *algorithm.Rule) int64 {
	if plain := r.WithoutNominal(); plain != r {
		return ruleBytes + bytesOfRule(plain)
	}
	if r.Compatible() != r {
		return 2 * ruleBytes
	}
	return ruleBytes
}

func (g *registry) init(m *memory) {
	g.memory = m
	g.mostInUse = mostRulesInUse
	g.bound = int(min(max(m.max/16/ruleBytes, minUnusedRules), unusedRules))
	g.current.Store(&ruleset{entries: make([]*entry, 1)})
}

// at is the rule of a slot. The caller holds the slot's partition, and must have
// done so since before it read the number.
func (g *registry) at(number uint32) *algorithm.Rule { return g.current.Load().entries[number].rule }

// find returns the rule with that content, or nil.
func (g *registry) find(id algorithm.RuleID) *algorithm.Rule {
	set := g.current.Load()
	n := set.numbers.Get(id)
	if n != 0 {
		return set.entries[n].rule
	}
	return nil
}

// learn makes the rules known.
func (g *registry) learn(rules ...*algorithm.Rule) {
	var unknown []*algorithm.Rule
	for _, r := range rules {
		if g.find(r.ID()) == nil {
			unknown = append(unknown, r)
		}
	}
	if len(unknown) > 0 {
		g.mu.Lock()
		g.add(unknown...)
		g.mu.Unlock()
	}
}

// acquire returns the rule's number and counts a reference to it.
func (g *registry) acquire(r *algorithm.Rule) uint32 {
	set := g.current.Load()
	n := set.numbers.Get(r.ID())
	if n != 0 && set.entries[n].retain() {
		return n
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	n = g.number(r)
	if e := g.current.Load().entries[n]; e.refs.Add(1) == 1 {
		g.count(e.rule, 1)
	}
	return n
}

// release gives a reference back.
func (g *registry) release(number uint32) {
	if e := g.current.Load().entries[number]; e.refs.Add(-1) == 0 {
		g.count(e.rule, -1)
	}
}

// count records that a rule has got its first reference (sign is 1) or has lost its last reference (sign is -1).
func (g *registry) count(r *algorithm.Rule, sign int64) {
	g.inUse.Add(sign)
	change := sign * bytesOfRule(r)
	after := g.bytes.Add(change)
	before := after - change
	counted := max(after, uncountedRuleBytes) - max(before, uncountedRuleBytes)
	g.memory.add(counted)
	g.memory.rules.Add(counted)
}

// isFree reports whether a counter can use the rule without asking for memory.
func (g *registry) isFree(r *algorithm.Rule) bool {
	return g.bytes.Load() < uncountedRuleBytes || g.find(r.ID()) != nil
}

// lacksNumber reports whether no counter may begin to use the rule, because a slot's label could not hold many more
// numbers. Unlike the bound on memory, this bound also applies to the counters of other nodes.
func (g *registry) lacksNumber(r *algorithm.Rule) bool {
	return g.inUse.Load() >= g.mostInUse && !g.isInUse(r)
}

func (g *registry) isInUse(r *algorithm.Rule) bool {
	set := g.current.Load()
	n := set.numbers.Get(r.ID())
	return n != 0 && set.entries[n].refs.Load() > 0
}

// hasTooManyUnused reports whether it is time to forget the rules that no counter uses. The caller holds mu.
func (g *registry) hasTooManyUnused(set *ruleset) bool {
	return set.numbers.Len()-int(g.inUse.Load()) >= g.bound
}

// tidy frees the rules of counters that are gone, if there are many such rules.
func (g *registry) tidy() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if set := g.current.Load(); g.hasTooManyUnused(set) {
		next := *set
		next.forget(new(cowmap.Edit))
		g.current.Store(&next)
	}
}

// retain counts one more reference, unless there is none: then the rule may be
// forgotten at any moment, and only a goroutine with the registry's lock may
// revive it.
func (e *entry) retain() bool {
	for {
		n := e.refs.Load()
		if n == 0 {
			return false
		}
		if e.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// number finds the rule's number or gives it one. The caller holds mu.
func (g *registry) number(r *algorithm.Rule) uint32 {
	n := g.current.Load().numbers.Get(r.ID())
	if n != 0 {
		return n
	}
	return g.add(r).numbers.Get(r.ID())
}

// add gives numbers to those rules that have none, and publishes the ruleset. The
// caller holds mu.
func (g *registry) add(rules ...*algorithm.Rule) *ruleset {
	next, edit := *g.current.Load(), new(cowmap.Edit)
	for _, r := range rules {
		if next.numbers.Get(r.ID()) != 0 {
			continue
		}
		if g.hasTooManyUnused(&next) {
			next.forget(edit)
		}
		n := next.unused()
		next.entries[n] = &entry{rule: r.Stored()} // other nodes' calls get this rule, and may want to wait
		cowmap.Put(&next.numbers, edit, r.ID(), n)
	}
	g.current.Store(&next)
	return &next
}

// forget drops the rules that no counter uses. They can be learned again.
func (s *ruleset) forget(edit *cowmap.Edit) {
	s.entries = slices.Clone(s.entries)
	s.full = 0
	for n, e := range s.entries {
		if e != nil && e.refs.Load() == 0 {
			s.entries[n] = nil
			cowmap.Delete(&s.numbers, edit, e.rule.ID())
		}
	}
}

// unused is a number that no rule has.
func (s *ruleset) unused() uint32 {
	if len(s.entries)-1 == s.numbers.Len() {
		s.entries = append(s.entries, nil)
		s.full = s.numbers.Len()
	} else {
		s.full += slices.Index(s.entries[1+s.full:], nil)
	}
	s.full++ // the caller fills it
	return uint32(s.full)
}
