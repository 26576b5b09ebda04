package admission

import "time"

// briefBacklog is how long requests may be overdue before the queue rejects them. A caller with a short
// timeout, such as Envoy's default of 20 ms, would otherwise be refused whenever a burst arrives.
const briefBacklog = gatewayTimeout / 2

// A backlog is a period in which requests keep becoming overdue. It ends when none has for briefBacklog.
// An empty queue does not end it, because an overloaded queue also empties when all its requests expire.
type backlog struct {
	began, last time.Time
}

// add records an overdue request that was queued at the given time.
func (b *backlog) add(queued, now time.Time) {
	if now.Sub(b.last) >= briefBacklog || queued.Before(b.began) {
		b.began = queued
	}
	b.last = now
}

func (b *backlog) isBrief() bool { return b.last.Sub(b.began) < briefBacklog }
