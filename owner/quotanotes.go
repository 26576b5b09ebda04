package owner

import (
	"slices"
	"time"
)

const (
	// QuotaEventDelay is how long an event waits. If another owner denies the request that has caused the event, the
	// charge is refunded within this time, and the event is withdrawn.
	QuotaEventDelay = time.Second

	maxQuotaNotes   = 1 << 18 // how many counters of a table may have passed thresholds; twice as many events may wait
	quotaSweepEvery = time.Minute
)

// quotaNotes are what one partition knows about quota events. They outlast its phases, and are not handed off.
type quotaNotes struct {
	waiting []waitingEvent
	// passed has the thresholds that a counter could cross a second time in its period: after a refund, under another
	// limit, or because its window slides.
	passed    map[ID][]passedThreshold
	nextSweep int64
}

type waitingEvent struct {
	QuotaEvent
	id  ID
	due int64
}

type passedThreshold struct {
	Threshold
	until int64
}

// quotaRoom is one partition's part of maxQuotaNotes.
func (t *Table) quotaRoom() int { return max(1, maxQuotaNotes/len(t.partitions)) }

func (q *quotaNotes) hasPassed(now int64, id ID, at Threshold) bool {
	return slices.ContainsFunc(q.passed[id], func(p passedThreshold) bool { return p.Threshold == at && now < p.until })
}

// rememberPassed keeps a threshold from making an event until the counter's period ends. It returns false if there is
// no room.
func (t *Table) rememberPassed(p *partition, now int64, id ID, threshold Threshold) bool {
	const maxPerCounter = 16 // a program may send another limit with each request
	notes := &p.quotas
	if notes.hasPassed(now, id, threshold) {
		return true
	}
	known := notes.passed[id]
	if known == nil && len(notes.passed) >= t.quotaRoom() {
		return false
	}
	if notes.passed == nil {
		notes.passed = map[ID][]passedThreshold{}
	}
	if len(known) == maxPerCounter {
		known = slices.Delete(known, 0, 1)
	}
	at, _ := p.find(id)
	own := t.rules.at(at.slot().rule.number())
	notes.passed[id] = append(known, passedThreshold{threshold, own.PeriodEnd(p.state(at.slot(), own), now)})
	return true
}

// forget removes some of a counter's passed thresholds.
func (q *quotaNotes) forget(id ID, which func(passedThreshold) bool) {
	rest := slices.DeleteFunc(q.passed[id], which)
	if len(rest) == 0 {
		delete(q.passed, id)
		return
	}
	q.passed[id] = rest
}

// noteReset lets a counter have all its events again.
func (q *quotaNotes) noteReset(id ID) { delete(q.passed, id) }

// withdrawEvents takes back the waiting events whose thresholds a counter no longer reaches.
func (t *Table) withdrawEvents(p *partition, s *slot, now int64) {
	notes := &p.quotas
	if len(notes.waiting) == 0 || !t.watches(t.rules.at(s.rule.number())) {
		return
	}
	used := t.quotaUsed(p, s, now) / t.ownQuota(p, s).unit
	kept := notes.waiting[:0]
	for _, event := range notes.waiting {
		if event.id == s.id {
			if !t.reaches(used, event.Threshold) {
				notes.forget(s.id, func(passed passedThreshold) bool { return passed.Threshold == event.Threshold })
				continue
			}
			event.Used = min(event.Used, used)
		}
		kept = append(kept, event)
	}
	notes.waiting = kept
}

// QuotaEvents removes and returns the events that are due, and how many were lost because there was no room for them.
func (t *Table) QuotaEvents(now int64) (events []QuotaEvent, lost int64) {
	for i := range t.partitions {
		p := &t.partitions[i]
		p.mu.Lock()
		events = t.appendDueEvents(events, p, now)
		p.quotas.sweep(now)
		p.mu.Unlock()
	}
	return events, t.lostQuotaEvents.Swap(0)
}

func (t *Table) appendDueEvents(events []QuotaEvent, p *partition, now int64) []QuotaEvent {
	var later []waitingEvent
	for _, event := range p.quotas.waiting {
		if now < event.due {
			later = append(later, event)
			continue
		}
		// The request that caused the event may have been the first to mark the key as a credential.
		at, found := p.find(event.id)
		if found {
			event.Counter = slices.Clone(t.prefixes.nameOf(at.seg, at.slot()))
		}
		events = append(events, event.QuotaEvent)
	}
	p.quotas.waiting = later
	return events
}

// sweep forgets the thresholds of past periods.
func (q *quotaNotes) sweep(now int64) {
	if now < q.nextSweep {
		return
	}
	q.nextSweep = now + int64(quotaSweepEvery)
	for id := range q.passed {
		q.forget(id, func(p passedThreshold) bool { return now >= p.until })
	}
	if len(q.passed) == 0 {
		q.passed = nil
	}
}
