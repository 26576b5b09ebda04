package owner

import (
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A counter that has had a refund carries a algorithm.Mark, so that earlier copies do not undo the refund. Marks lie
// in a map beside the counters, and a check never looks at them. DESIGN.md has the reasons.

const (
	markBytes   = 144 // an entry of partition.marks, in a map that has just grown
	markDivisor = 8   // the marks of refunds get at most this part of the memory
)

// marking is what the marks of all partitions share.
type marking struct {
	off   bool // see Config.NoCopies
	count atomic.Int64

	tombstoneBytes atomic.Int64
}

// mark returns the mark of a counter, or the zero Mark.
func (p *partition) mark(id ID, now int64) algorithm.Mark {
	if m := p.marks.m[id]; !m.Gone(now) {
		return m
	}
	return algorithm.Mark{}
}

func (t *Table) setMark(p *partition, id ID, m algorithm.Mark) {
	before := len(p.marks.m)
	p.marks.set(id, m)
	t.countMarks(p, len(p.marks.m)-before)
}

func (t *Table) dropMark(p *partition, at position) {
	id := at.slot().id
	if _, marked := p.marks.m[id]; !marked {
		return
	}
	t.releaseTombstone(p, at)
	p.marks.delete(id)
	t.countMarks(p, -1)
}

func (t *Table) dropMarks(p *partition) {
	t.countMarks(p, -len(p.marks.m))
	t.countTombstoneBytes(p, -p.tombstoneBytes)
	p.marks.clear()
}

func (t *Table) countMarks(p *partition, more int) {
	if more != 0 {
		t.marking.count.Add(int64(more))
		p.memory.add(int64(more) * markBytes)
	}
}

// mayMark reports whether there is room for the mark of a refund. No mark is dropped to make room, because its
// copies would then take later charges for refunded.
func (t *Table) mayMark(p *partition, c *Call) bool {
	if _, marked := p.marks.m[c.ID]; marked {
		return true
	}
	room := t.memory.max / markDivisor
	if c.Age > 0 { // it undoes a denied request, and any client can cause many of those
		room /= 2
	}
	return (t.marking.count.Load()+1)*markBytes <= room && p.memory.fits(markBytes, withinBound)
}

// refund answers a Refund of a counter of which so many units are lent, and records it in the counter's mark.
func (t *Table) refund(p *partition, now int64, s *slot, lent int64, c *Call, v *limit.Verdict) {
	t.saveTotal(p, s, now)
	if t.refundEnded(p, s, now, c) {
		*v = t.peekOne(p, s, now, c.Rule)
		v.Allowed, v.RetryAfter = true, 0
		return
	}
	rule := t.rules.at(s.rule.number())
	before := t.prepareRefund(p, s, now)
	state := p.state(s, rule)
	used := rule.Counted(state, now)
	excess, freshAt := p.highestCopy(s.id, rule, state, now, lent)
	if c.Kind() == KindReset {
		p.keep(s, logOf(s, rule), rule, &algorithm.State{})
		p.quotas.noteReset(s.id)
	}
	usedOfQuota := t.quotaUsed(p, s, now)
	t.decideSlot(p, now, s, c, v)
	t.noteRefund(p, s, now, usedOfQuota)
	returned := used - rule.Counted(p.state(s, rule), now)
	switch {
	case t.marksReset(c):
		// Another copy may have charges that never reached this node, so the mark covers a full counter. That is
		// twice the capacity, because a sliding counter has two windows.
		units := max(1, used+excess, 2*rule.Capacity(), 2*c.Rule.Capacity())
		until := max(now, freshAt)
		fullUntil := c.Rule.ExpiresAt(now)
		if fullUntil > until && t.keepAsTombstone(p, s) {
			until = fullUntil
		}
		t.setMark(p, s.id, p.marks.m[s.id].AddReset(now, units, until))
	case returned > 0 && !t.marking.off && !c.keepsCopies && t.mayMark(p, c):
		t.setMark(p, s.id, p.marks.m[s.id].Add(now, returned, used+excess, freshAt))
	}
	t.enterRefund(p, s, now, c, before, freshAt)
}

// highestCopy returns how many more units an earlier copy can count than the counter does, and the latest time
// at which such a copy expires.
// A copy counts lent units as used, even if they have since been returned.
func (p *partition) highestCopy(id ID, rule *algorithm.Rule, state algorithm.State, now, lent int64) (excess, freshAt int64) {
	excess = max(lent, min(p.pastLoans.m[id].most(now), rule.Capacity()))
	switch {
	case excess == 0:
		return 0, rule.FreshAt(state)
	case keepsLog(rule): // withHeld would copy the whole log
		return excess, max(rule.FreshAt(state), now+int64(rule.Window))
	}
	freshAt = rule.FreshAt(withHeld(rule, state, now, excess))
	if rule.Algorithm == limit.SlidingWindowCounter {
		excess *= 2 // merged copies can have a loan in each of the two windows
	}
	return excess, freshAt
}

// marksReset reports whether the call is a reset that needs a mark. A concurrency limit has no usage to reset.
func (t *Table) marksReset(c *Call) bool {
	return c.Kind() == KindReset && !t.marking.off && c.Rule.Algorithm != limit.Concurrency
}

// refundFirst answers a Refund of a counter that does not exist. Only a reset creates the counter.
func (t *Table) refundFirst(p *partition, now int64, c *Call, v *limit.Verdict) {
	if t.marksReset(c) {
		s := t.createTombstone(p, now, c)
		if s != nil {
			t.refund(p, now, s, 0, c, v)
			return
		}
	}
	c.Rule.Apply(&c.Charge, &algorithm.State{}, v, now)
}

// HasMarks reports whether any counter of the partition has a mark.
func (t *Table) HasMarks(partition int) bool {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.marks.m) > 0
}
