package reports

import (
	"math"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// perLane is how many reports of one partition are sent at a time, once its owner answers.
	perLane = owner.MaxUnconfirmedReports
	// perSend bounds the reports of one call of Send, so that they do not crowd out checks.
	perSend = 2048
)

// A lane has the counters of one partition that have reports. A report cannot change once it has been sent. So
// while the owner is silent, the lane sends only one report, and the others go on merging.
type lane struct {
	// Allowed requests go first, because a client may get extra requests until they are counted.
	allowed, denied waitingList
	sent            []*hold.Hold // the latest batch
}

type waitingList struct {
	counters []*counter
}

// Send passes reports to the registry, for the partitions whose previous reports have been answered. Call it
// every [hold.TendEvery].
func (q *Queue) Send(now int64) {
	if !q.IsEmpty() {
		q.send(q.takeDue(now))
	}
}

// send must be called without the lock, because this node may be the owner.
func (q *Queue) send(charges []*hold.Hold) {
	for _, charge := range charges {
		q.registry.Send(charge)
	}
}

func (q *Queue) takeDue(now int64) (charges []*hold.Hold) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.resolveDoubts(now, now-int64(MaxDoubt))
	for range q.lanes {
		if len(charges) >= perSend {
			break
		}
		lane := &q.lanes[q.nextLane]
		q.nextLane = (q.nextLane + 1) % len(q.lanes)
		charges = append(charges, q.advance(lane, now)...)
	}
	return charges
}

// advance returns the lane's next batch, or nil while the previous batch has no answer.
func (q *Queue) advance(l *lane, now int64) []*hold.Hold {
	if q.unanswered(l) > 0 {
		q.dropExpired(&l.allowed, now)
		q.dropExpired(&l.denied, now)
		return nil
	}
	most := perLane
	if len(l.sent) == 0 {
		most = 1
	}
	l.sent = q.take(l, now, most)
	return l.sent
}

func (q *Queue) unanswered(l *lane) (n int) {
	for _, charge := range l.sent {
		if !q.registry.IsOver(charge) {
			n++
		}
	}
	return n
}

// take enters up to so many of a lane's reports into the registry.
func (q *Queue) take(l *lane, now int64, most int) []*hold.Hold {
	charges := q.takeFrom(&l.allowed, now, most)
	return append(charges, q.takeFrom(&l.denied, now, most-len(charges))...)
}

func (q *Queue) takeFrom(l *waitingList, now int64, most int) (charges []*hold.Hold) {
	for len(l.counters) > 0 && len(charges) < most {
		k := l.counters[0]
		q.trim(k, now)
		if len(k.reports) == 0 {
			q.removeFirst(l)
			continue
		}
		charge := q.enterOldest(k)
		if charge == nil {
			break
		}
		charges = append(charges, charge)
		q.dropOldest(k)
		if len(k.reports) == 0 {
			q.removeFirst(l)
		}
	}
	return charges
}

func (q *Queue) enterOldest(k *counter) *hold.Hold {
	oldest := &k.reports[0]
	if oldest.refund != hold.NoRefund {
		return q.registry.Refund(k.name, k.oldestRule(), oldest.cost, oldest.at, oldest.refund)
	}
	return q.registry.Charge(k.name, k.oldestRule(), oldest.cost, oldest.at)
}

// dropExpired visits some of a list's counters in turn, and frees the reports whose window has passed.
func (q *Queue) dropExpired(l *waitingList, now int64) {
	for range min(len(l.counters), perLane) {
		k := l.counters[0]
		q.trim(k, now)
		if len(k.reports) == 0 {
			q.removeFirst(l)
		} else {
			l.counters = append(l.counters[1:], k)
		}
	}
}

// trim drops the reports of a counter that its owner would ignore.
func (q *Queue) trim(k *counter, now int64) {
	for len(k.reports) > 0 && now >= k.oldestRule().ReportUntil(k.reports[0].at) {
		q.dropOldest(k)
	}
}

func (q *Queue) dropOldest(k *counter) {
	q.release(k.reports[0].bytes())
	k.reports = k.reports[1:]
}

// removeFirst removes the first counter of a list, which has no reports.
func (q *Queue) removeFirst(l *waitingList) {
	k := l.counters[0]
	l.counters[0] = nil
	l.counters = l.counters[1:]
	if len(l.counters) == 0 {
		l.counters = nil
	}
	delete(q.counters, k.key)
	if len(q.counters) == 0 {
		q.counters = nil // a map does not shrink
	}
	q.release(counterBytes + len(k.name))
}

// Flush enters all reports into the registry without sending them, for a node that is about to hand off its holds.
func (q *Queue) Flush(now int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.resolveDoubts(now, math.MaxInt64)
	for i := range q.lanes {
		q.take(&q.lanes[i], now, math.MaxInt)
	}
}
