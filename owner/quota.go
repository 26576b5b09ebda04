package owner

import (
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner/callkind"
)

// The owner of a counter sees all its charges, so it is the one node that can tell when the counter passes a share
// of its quota. Only the charge that crosses a threshold makes an event. A new owner therefore repeats no event,
// although it does not inherit the notes of the old one.

const (
	// ShortestQuota is the shortest window of a limit that has quota events.
	ShortestQuota = time.Hour
	// QuotaEventDelay is how long an event waits. If another owner denies the request that has caused the event, the
	// charge is refunded within this time, and the event is withdrawn.
	QuotaEventDelay = time.Second

	maxQuotaNotes   = 1 << 18 // of a table; as many again may wait without being remembered
	quotaSweepEvery = time.Minute
)

// A QuotaEvent says that a counter has passed [Config].QuotaShare of its quota, or has used the quota up.
type QuotaEvent struct {
	Counter []byte
	Rule    *algorithm.Rule
	Used    int64
	UsedUp  bool
}

// thresholds is a set of the two thresholds of a quota.
type thresholds uint8

const (
	pastShare thresholds = 1 << iota
	usedUp
)

// quotaNote records which thresholds a counter has crossed in its current window.
type quotaNote struct {
	event   QuotaEvent // its Counter is set only while the note is in the queue
	crossed thresholds
	waiting thresholds // crossed, but not reported yet
	denied  thresholds // crossed by a denial, which no refund withdraws
	due     int64      // when the waiting thresholds are reported
	until   int64      // when the window ends
}

// quotaNotes are the notes of one partition. They outlast its phases.
type quotaNotes struct {
	byID      map[ID]*quotaNote
	queue     []*quotaNote
	nextSweep int64
}

// watches reports whether the counters of a rule have quota events. A region sees only its share of a global limit.
func (t *Table) watches(rule *algorithm.Rule) bool {
	if t.quotaShare == 0 {
		return false
	}
	isLong := rule.Window >= ShortestQuota || rule.Calendar != limit.NoCalendar
	return isLong && rule.Capacity() > 0 && !rule.IsPart()
}

// reached returns the thresholds that so many used units reach.
func (t *Table) reached(rule *algorithm.Rule, used int64) (all thresholds) {
	used = min(used, rule.Capacity())
	if t.quotaShare < 100 && used*100 >= rule.Capacity()*t.quotaShare {
		all |= pastShare
	}
	if used == rule.Capacity() {
		all |= usedUp
	}
	return all
}

// noteDecision follows a call that was applied to a counter, whose rule was old until then.
func (t *Table) noteDecision(p *partition, now int64, old *algorithm.Rule, c *Call, v *limit.Verdict) {
	if !v.Allowed || !t.watches(c.Rule) {
		return
	}
	used := c.Rule.Capacity() - v.Remaining
	switch c.Kind() {
	case callkind.Reset:
		delete(p.quotas.byID, c.ID)
	case callkind.Refund, callkind.RefundReport:
		p.quotas.withdraw(c.ID, t.reached(c.Rule, used))
	case callkind.Check, callkind.Reserve, callkind.Resume:
		before := t.reached(c.Rule, used-c.Cost) & t.reached(old, used-c.Cost)
		if crossed := t.reached(c.Rule, used) &^ before; crossed != 0 {
			t.noteCrossing(p, now, c.ID, c.Rule, used, crossed)
		}
	}
}

// quotaUsed returns how much a counter has used, or 0 if it has no quota events.
func (t *Table) quotaUsed(p *partition, s *slot, now int64) int64 {
	rule := t.rules.at(s.rule.number())
	if !t.watches(rule) {
		return 0
	}
	return rule.Used(rule, p.state(s, rule), now)
}

// noteSpending follows the charge of a hold, a lease or a fallback report. before is what quotaUsed returned before it.
func (t *Table) noteSpending(p *partition, s *slot, now, before int64) {
	used := t.quotaUsed(p, s, now)
	if used <= before || p.phase != Holding {
		return
	}
	rule := t.rules.at(s.rule.number())
	if crossed := t.reached(rule, used) &^ t.reached(rule, before); crossed != 0 {
		t.noteCrossing(p, now, s.id, rule, used, crossed)
	}
}

// noteDenial follows a call that was denied. A quota can be used up although no charge has filled it, because the
// rest is smaller than the cost, or because the limit was lowered.
//
// A Peek counts once the share is passed. Nodes peek for a request that another limit denies, and cache the denial,
// so the owner may never get the next request. A Peek under a lower limit than the counter's does not count, because a
// usage report peeks under every tier that shares the counter.
func (t *Table) noteDenial(p *partition, now int64, c *Call, v *limit.Verdict) {
	if v.Reason != limit.NoReason || !t.watches(c.Rule) || c.Kind().IsForCopy() {
		return
	}
	at, found := p.find(c.ID)
	if !found || p.quotas.byID[c.ID] == nil && len(p.quotas.byID) >= t.quotaRoom() { // each denial would be an event
		return
	}
	own := t.rules.at(at.slot().rule.number())
	used := c.Rule.Used(own, p.state(at.slot(), own), now)
	isOnlyLent := used+c.Least() <= c.Rule.Capacity()
	wasFilled := used >= c.Rule.Capacity() && own.Capacity() <= c.Rule.Capacity()
	isEarlyPeek := c.Mode != algorithm.Take && t.reached(c.Rule, used) == 0
	mayBeReport := c.Mode != algorithm.Take && c.Rule.Capacity() < own.Capacity()
	if isOnlyLent || wasFilled || isEarlyPeek || mayBeReport {
		return
	}
	if note := t.noteCrossing(p, now, c.ID, c.Rule, used, usedUp); note != nil {
		note.denied = usedUp
	}
}

// quotaRoom returns how many notes one partition may have.
func (t *Table) quotaRoom() int { return max(1, maxQuotaNotes/len(t.partitions)) }

// noteCrossing queues an event for each threshold that is new in this window. It returns nil if there is none.
func (t *Table) noteCrossing(p *partition, now int64, id ID, rule *algorithm.Rule, used int64, crossed thresholds) *quotaNote {
	notes := &p.quotas
	note, known := notes.byID[id]
	if !known || now >= note.until || note.event.Rule.Capacity() != rule.Capacity() {
		note = new(quotaNote)
	}
	crossed &^= note.crossed
	if crossed == 0 {
		return nil
	}
	at, _ := p.find(id)
	if note.event.Counter == nil {
		if len(notes.queue) >= 2*t.quotaRoom() {
			t.lostQuotaEvents.Add(1)
			return nil
		}
		note.event.Counter = slices.Clone(t.prefixes.nameOf(at.seg, at.slot()))
		notes.queue = append(notes.queue, note)
	}
	if note.waiting == 0 {
		note.due = now + int64(QuotaEventDelay)
	}
	note.crossed |= crossed
	note.waiting |= crossed
	note.event.Rule = rule
	note.event.Used = used
	note.until = t.quotaWindowEnd(p, at.slot(), now, rule)
	if known || len(notes.byID) < t.quotaRoom() {
		notes.remember(id, note)
	}
	return note
}

// quotaWindowEnd returns when a counter may have the same event again.
func (t *Table) quotaWindowEnd(p *partition, s *slot, now int64, rule *algorithm.Rule) int64 {
	if rule.Algorithm != limit.FixedWindow {
		return now + int64(rule.Window)
	}
	own := t.rules.at(s.rule.number())
	return own.FreshAt(p.state(s, own))
}

func (q *quotaNotes) remember(id ID, note *quotaNote) {
	if q.byID == nil {
		q.byID = map[ID]*quotaNote{}
	}
	q.byID[id] = note
}

// withdraw takes back the waiting events for thresholds that a counter no longer reaches.
func (q *quotaNotes) withdraw(id ID, reached thresholds) {
	if note := q.byID[id]; note != nil {
		undone := note.waiting &^ reached &^ note.denied
		note.waiting &^= undone
		note.crossed &^= undone
	}
}

// QuotaEvents removes and returns the events that are due, and how many were lost because too many were waiting.
func (t *Table) QuotaEvents(now int64) (events []QuotaEvent, lost int64) {
	for i := range t.partitions {
		p := &t.partitions[i]
		p.mu.Lock()
		events = p.quotas.appendDue(events, now)
		p.quotas.sweep(now)
		p.mu.Unlock()
	}
	return events, t.lostQuotaEvents.Swap(0)
}

func (q *quotaNotes) appendDue(events []QuotaEvent, now int64) []QuotaEvent {
	var later []*quotaNote
	for _, note := range q.queue {
		if now < note.due {
			later = append(later, note)
			continue
		}
		for _, threshold := range []thresholds{pastShare, usedUp} {
			if note.waiting&threshold != 0 {
				note.event.UsedUp = threshold == usedUp
				events = append(events, note.event)
			}
		}
		note.waiting = 0
		note.event.Counter = nil
	}
	q.queue = later
	return events
}

// sweep forgets the notes of past windows.
func (q *quotaNotes) sweep(now int64) {
	if now < q.nextSweep {
		return
	}
	q.nextSweep = now + int64(quotaSweepEvery)
	maps.DeleteFunc(q.byID, func(_ ID, note *quotaNote) bool { return now >= note.until || note.crossed == 0 })
	if len(q.byID) == 0 {
		q.byID = nil
	}
}
