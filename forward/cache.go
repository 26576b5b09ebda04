package forward

import (
	"math"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// DefaultDenyCacheSize is how many denials are remembered when Config does not
// say: about 2 MB of them. Of views there are as many, and half as much again of
// memory once there are requests with several limits.
const DefaultDenyCacheSize = 16 << 10

// cache remembers what was said of counters, each word until it ends. The rule's id
// is part of an entry: a changed rule is asked for anew.
//
// Its memory is bounded: what is new takes the place of what ends first in its set.
// Each set has its own lock, for changes; a look takes none, so that a flood
// on one counter is answered on all cores at once.
type cache[Word any] struct {
	// untils is when everything in each set has ended. Most looks find nothing and end
	// here: so these words lie together, where the processor keeps them.
	untils []atomic.Int64
	sets   []cacheSet[Word]
	shift  int // the high bits of an ID choose the set
}

const cacheWays = 8

type cacheSet[Word any] struct {
	tags    [cacheWays]atomic.Uint64               // ID.Hi of each entry: most looks end here
	entries [cacheWays]atomic.Pointer[entry[Word]] // immutable; nil: a free place

	mu     sync.Mutex // to change any of this
	forgot int64      // when forget was last called
}

type entry[Word any] struct {
	id    owner.ID
	rule  limit.RuleID
	until int64 // Unix nanoseconds of this node
	word  Word
}

func newCache[Word any](size int) cache[Word] {
	if size <= 0 {
		size = DefaultDenyCacheSize
	}
	n := bits.Len(uint((size+cacheWays-1)/cacheWays - 1)) // rounded up to a power of two
	return cache[Word]{untils: make([]atomic.Int64, 1<<n), sets: make([]cacheSet[Word], 1<<n), shift: 64 - n}
}

// set chooses by other bits than the partition: a node asks for few partitions
// of each peer.
func (m *cache[Word]) set(id owner.ID) (s *cacheSet[Word], until *atomic.Int64) {
	i := id.Lo >> m.shift
	return &m.sets[i], &m.untils[i]
}

// recall is the word on a call's counter, or nil if there is none, or it has ended.
// It is not to be changed.
func (m *cache[Word]) recall(now int64, c *owner.Call) *Word {
	s, until := m.set(c.ID)
	if now >= until.Load() {
		return nil
	}
	if e := s.entry(c.ID, c.Rule.ID()); e != nil && now < e.until {
		return &e.word
	}
	return nil
}

// recallIf is recall for a word on the counter under any rule that fits.
func (m *cache[Word]) recallIf(now int64, id owner.ID, fits func(*Word) bool) *Word {
	s, until := m.set(id)
	if now >= until.Load() {
		return nil
	}
	for i := range s.tags {
		if s.tags[i].Load() != id.Hi {
			continue
		}
		if e := s.entries[i].Load(); e != nil && e.id == id && now < e.until && fits(&e.word) {
			return &e.word
		}
	}
	return nil
}

// keep remembers a word on a call that was sent at the given time. If a refund came
// since, nobody knows which the owner saw first.
func (m *cache[Word]) keep(sent, until int64, c *owner.Call, word Word) {
	s, last := m.set(c.ID)
	s.mu.Lock()
	defer s.mu.Unlock()
	if sent <= s.forgot {
		return
	}
	s.put(&entry[Word]{c.ID, c.Rule.ID(), until, word})
	last.Store(max(last.Load(), until))
}

// forget drops all there is on a counter, and what is still under way at now: for
// its whole set, since what is not remembered costs but a hop.
func (m *cache[Word]) forget(now int64, id owner.ID) {
	s, _ := m.set(id)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgot = max(s.forgot, now)
	s.drop(id)
}

// drop removes the entries of a counter. Unlike forget, it does not discard the answers to calls in flight.
func (m *cache[Word]) drop(id owner.ID) {
	s, _ := m.set(id)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(id)
}

// drop removes the entries of a counter. s.mu is held.
func (s *cacheSet[Word]) drop(id owner.ID) {
	for i := range s.entries {
		if e := s.entries[i].Load(); e != nil && e.id == id {
			s.entries[i].Store(nil)
		}
	}
}

// entry is that of such a call, or nil.
func (s *cacheSet[Word]) entry(id owner.ID, rule limit.RuleID) *entry[Word] {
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

// put replaces the entry of the same counter and rule, or else the one that ends
// first. A look meanwhile misses one, if anything. s.mu is held.
func (s *cacheSet[Word]) put(e *entry[Word]) {
	at, first := 0, int64(math.MaxInt64)
	for i := range s.entries {
		old := s.entries[i].Load()
		if old != nil && old.id == e.id && old.rule == e.rule {
			at = i
			break
		}
		if ends := old.ends(); ends < first {
			at, first = i, ends
		}
	}
	s.entries[at].Store(e)
	s.tags[at].Store(e.id.Hi)
}

// ends is when a place may be used for another entry.
func (e *entry[Word]) ends() int64 {
	if e == nil {
		return math.MinInt64
	}
	return e.until
}

// maxDenial bounds how long a denial is believed: until then a refund at
// another node goes unnoticed.
const maxDenial = 5 * time.Second

// denyCache remembers denials of other nodes, so that a client that is over its
// limit and asks again too soon costs no hop. It remembers denials only, so it admits
// nothing, and only those of cost 1: where that is refused, everything is, so
// until the wait is over nothing remains, nothing is taken, and the verdict's
// numbers stay true. While a larger cost is refused, tokens come and smaller
// costs are admitted: what remains, and when all is back, would soon be wrong.
// An estimate that running requests leave no room for is remembered too, for [limit.InUseFor].
type denyCache struct{ cache[denial] }

// denial is an owner's verdict. Its times count from its arrival, so that a
// client that waits as told has waited long enough. They are in Unix nanoseconds of this node.
type denial struct {
	limit, inUse, retryAt, resetAt int64
	remaining                      int64        // more than 0 if it was too little for an estimate
	reason                         limit.Reason // none, or limit.InUse
}

func newDenyCache(size int) *denyCache { return &denyCache{newCache[denial](size)} }

// usesDenyCache reports whether a call may be answered by a remembered denial. A peek asks the owner,
// unless it looks at a block, as every request of a blocked client does.
func usesDenyCache(c *owner.Call) bool {
	return c.Mode == limit.Take || c.Mode == limit.Peek && c.Rule.IsBlock()
}

// find answers a call into v if it is certain to be denied.
func (d *denyCache) find(now int64, c *owner.Call, v *limit.Verdict) bool {
	if c.Least() != 1 || c.Hold.Kind == limit.Resumed {
		return false
	}
	e := d.recall(now, c)
	if e == nil || c.Cost <= e.remaining {
		return false
	}
	*v = limit.Verdict{
		Source: limit.SourceDenyCache, Reason: e.reason, Limit: e.limit, Remaining: e.remaining, InUse: e.inUse,
		ResetAfter: left(e.resetAt, now),
	}
	if e.reason == limit.NoReason {
		v.RetryAfter = time.Duration(e.retryAt - now)
	}
	return true
}

// add remembers the denial of a call that was sent and answered at the given
// times. The owner decided in between: its wait began at sent or later.
func (d *denyCache) add(sent, received int64, c *owner.Call, v *limit.Verdict) {
	until := sent + int64(min(v.RetryAfter, maxDenial))
	if v.Reason == limit.InUse {
		until = sent + int64(limit.InUseFor)
	}
	if c.Least() != 1 || v.Allowed || v.Reason != limit.NoReason && v.Reason != limit.InUse || until <= received {
		return
	}
	d.keep(sent, until, c, denial{v.Limit, v.InUse, received + int64(v.RetryAfter), received + int64(v.ResetAfter), v.Remaining, v.Reason})
}
