// Package countercache is internal machinery that remembers answers about counters for a limited time, in a fixed
// amount of memory.
//
// This package carries no promise of compatibility.
package countercache

import (
	"math"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// Ways is how many entries a set has. A counter can be in only one set.
const Ways = 8

// A Cache has a value for each counter and rule, until the value expires. The rule's id is part of an entry, so an
// entry does not apply after the rule has changed. Times are in Unix nanoseconds.
//
// A new entry replaces the entry of its set that expires first. Only changes take the set's lock, so that a flood on
// one counter is answered on all cores at once.
type Cache[Value any] struct {
	// untils has the time at which each set's last entry expires. Most lookups find nothing and end here, so these
	// words lie together, where the CPU's cache keeps them.
	untils []atomic.Int64
	sets   []set[Value]
	shift  int // the high bits of ID.Lo choose the set
}

type set[Value any] struct {
	tags    [Ways]atomic.Uint64                // ID.Hi of each entry
	entries [Ways]atomic.Pointer[entry[Value]] // immutable; nil if it is free

	mu     sync.Mutex // held to change the set
	forgot int64      // when Forget was last called
}

type entry[Value any] struct {
	id    owner.ID
	rule  algorithm.RuleID
	until int64
	value Value
}

// New returns a cache with room for at least size entries.
func New[Value any](size int) Cache[Value] {
	sets := (max(1, size) + Ways - 1) / Ways
	n := bits.Len(uint(sets - 1)) // rounded up to a power of two
	return Cache[Value]{untils: make([]atomic.Int64, 1<<n), sets: make([]set[Value], 1<<n), shift: 64 - n}
}

// Sets returns the number of sets.
func (m *Cache[Value]) Sets() int { return len(m.sets) }

// SetOf returns the index of a counter's set. It uses other bits than the partition does, because a node asks each peer
// for only a few partitions.
func (m *Cache[Value]) SetOf(id owner.ID) uint64 { return id.Lo >> m.shift }

// Get returns the value for a call's counter and rule, or nil. The caller must not change the value.
func (m *Cache[Value]) Get(now int64, c *owner.Call) *Value {
	i := m.SetOf(c.ID)
	if now >= m.untils[i].Load() {
		return nil
	}
	if e := m.sets[i].entry(c.ID, c.Rule.ID()); e != nil && now < e.until {
		return &e.value
	}
	return nil
}

// Find is like Get, but returns a value that fits under any rule.
func (m *Cache[Value]) Find(now int64, id owner.ID, fits func(*Value) bool) *Value {
	index := m.SetOf(id)
	if now >= m.untils[index].Load() {
		return nil
	}
	s := &m.sets[index]
	for i := range s.tags {
		if s.tags[i].Load() != id.Hi {
			continue
		}
		if e := s.entries[i].Load(); e != nil && e.id == id && now < e.until && fits(&e.value) {
			return &e.value
		}
	}
	return nil
}

// Put remembers the answer to a call that was sent at the given time. It does nothing if Forget has been called since
// then, because the owner may have answered the call before it saw the refund.
func (m *Cache[Value]) Put(sent, until int64, c *owner.Call, value Value) {
	i := m.SetOf(c.ID)
	s := &m.sets[i]
	s.mu.Lock()
	defer s.mu.Unlock()
	if sent <= s.forgot {
		return
	}
	s.put(&entry[Value]{c.ID, c.Rule.ID(), until, value})
	m.untils[i].Store(max(m.untils[i].Load(), until))
}

// Forget removes the entries of a counter, and discards the answers to the calls that are in flight. It discards those
// for the whole set, since a missing entry only costs a hop.
func (m *Cache[Value]) Forget(now int64, id owner.ID) {
	s := &m.sets[m.SetOf(id)]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgot = max(s.forgot, now)
	s.drop(id)
}

// Drop removes the entries of a counter. Unlike Forget, it does not discard the answers to calls in flight.
func (m *Cache[Value]) Drop(id owner.ID) {
	s := &m.sets[m.SetOf(id)]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(id)
}

// DropIf removes the entries whose values match. It looks at every set that has an unexpired entry.
func (m *Cache[Value]) DropIf(now int64, matches func(*Value) bool) {
	for index := range m.sets {
		if now >= m.untils[index].Load() {
			continue
		}
		s := &m.sets[index]
		for i := range s.entries {
			if e := s.entries[i].Load(); e != nil && matches(&e.value) {
				s.mu.Lock()
				s.entries[i].CompareAndSwap(e, nil)
				s.mu.Unlock()
			}
		}
	}
}

// drop removes the entries of a counter. s.mu is held.
func (s *set[Value]) drop(id owner.ID) {
	for i := range s.entries {
		if e := s.entries[i].Load(); e != nil && e.id == id {
			s.entries[i].Store(nil)
		}
	}
}

func (s *set[Value]) entry(id owner.ID, rule algorithm.RuleID) *entry[Value] {
	for i := range s.tags {
		if s.tags[i].Load() != id.Hi {
			continue
		}
		if e := s.entries[i].Load(); e != nil && e.id == id && e.rule == rule {
			return e
		}
	}
	return nil
}

// put replaces the entry of the same counter and rule, or else the entry that expires first. A concurrent lookup may
// miss that entry. s.mu is held.
func (s *set[Value]) put(e *entry[Value]) {
	at, first := 0, int64(math.MaxInt64)
	for i := range s.entries {
		old := s.entries[i].Load()
		if old != nil && old.id == e.id && old.rule == e.rule {
			at = i
			break
		}
		if expires := old.expires(); expires < first {
			at, first = i, expires
		}
	}
	s.entries[at].Store(e)
	s.tags[at].Store(e.id.Hi)
}

// expires returns when another entry may replace this one.
func (e *entry[Value]) expires() int64 {
	if e == nil {
		return math.MinInt64
	}
	return e.until
}

// Left returns the time until a remembered moment, or 0 if that moment has passed.
func Left(at, now int64) time.Duration { return time.Duration(max(0, at-now)) }
