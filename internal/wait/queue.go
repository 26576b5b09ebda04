package wait

import (
	"container/list"
	"context"
	"hash/maphash"
	"time"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// reviewRest, for each caller, spaces the reviews of a backlog, so that a large batch does not take quadratic time.
const reviewRest = 5 * time.Microsecond

// A queueKey is a hash of a waiter's counters and priority.
type queueKey uint64

var queueSeed = maphash.MakeSeed()

func queueKeyOf(w *Waiter) queueKey {
	var h maphash.Hash
	h.SetSeed(queueSeed)
	maphash.WriteComparable(&h, w.Priority)
	for i := range w.Checks {
		maphash.WriteComparable(&h, counterKeyOf(&w.Checks[i]))
	}
	return queueKey(h.Sum64())
}

// A queue keeps the callers with the same counters and priority in order. It requires the Loop's lock.
type queue struct {
	key     queueKey
	width   int
	asking  int
	backlog list.List // of the callers that may not ask yet
	units   float64   // the leastUnits of the backlog

	isContended bool      // the caller with the latest answer has had to wait
	hasDenial   bool      // some caller has
	denial      Answer    // the latest that said to ask again
	retryAt     time.Time // of that denial, in the Acquirer's time; zero once a caller has stopped asking
	nextReview  time.Time
	narrowings  int // how often the width has fallen
}

// join lets a new caller ask, or puts it at the end of the backlog, or dismisses it.
func (l *Loop) join(c *caller) {
	key := queueKeyOf(&c.waiter)
	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.queues[key]
	if q == nil {
		q = &queue{key: key, width: 1}
		if l.queues == nil {
			l.queues = map[queueKey]*queue{}
		}
		l.queues[key] = q
	}
	c.queue = q
	if q.asking < q.width || !c.needsQuota() || c.mayNeverFit(&q.denial.Verdict) {
		c.isAsking = true
		q.asking++
		return
	}
	c.woken = make(chan struct{})
	c.place = q.backlog.PushBack(c)
	q.units += c.leastUnits()
	q.dismissIfLate(c, q.leastWait(now, q.backlog.Len(), q.units))
}

// awaitRelease waits until the caller may ask. If it never may, denial is the verdict that it could expect.
func (l *Loop) awaitRelease(ctx context.Context, c *caller) (denial limit.Verdict, mayAsk bool) {
	if c.woken == nil {
		return denial, true
	}
	select {
	case <-c.woken:
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if ctx.Err() != nil {
		return c.queue.denial.Verdict, false
	}
	return c.dismissal, c.isAsking
}

// learn tells the caller's queue of an answer.
func (l *Loop) learn(c *caller, answer *Answer) {
	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	q := c.queue
	if !c.needsQuota() || answer.IsFinal {
		return // the answer says nothing about other callers
	}
	q.resize(c, max(answer.Width, 1))
	if !answer.Verdict.Allowed {
		c.isDenied = true
		q.hasDenial = true
		q.denial = *answer
		q.retryAt = time.Time{}
		if verdicts.HasWait(&answer.Verdict) {
			q.retryAt = c.sent.Add(answer.Verdict.RetryAfter) // an open request may have got its verdict long ago
		}
		q.review(now)
	}
	q.isContended = c.isDenied
	q.fill()
}

// resize applies the width of a caller's answer. An answer that another has overtaken must not widen the queue. More callers
// would ask than there is room for, and chance would decide which of them is served.
func (q *queue) resize(c *caller, width int) {
	if width < q.width {
		q.narrowings++
		q.width = width
	} else if c.narrowings == q.narrowings {
		q.width = width
	}
}

// leave takes the caller out of its queue.
func (l *Loop) leave(c *caller) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := c.queue
	if c.place != nil {
		q.remove(c)
	}
	if !c.isAsking {
		return
	}
	q.asking--
	if c.isDenied {
		q.retryAt = time.Time{} // the next caller may need less quota
	}
	q.fill()
	if q.asking == 0 {
		delete(l.queues, q.key)
	}
}

// fill lets as many callers ask as the width allows.
func (q *queue) fill() {
	for q.asking < q.width && q.backlog.Len() > 0 {
		c := q.backlog.Front().Value.(*caller)
		if !q.dismissIfLate(c, 0) {
			q.release(c)
		}
	}
}

// review takes the callers that cannot be served out of the backlog. It goes in order, because a caller does not have to wait
// for those ahead who give up.
func (q *queue) review(now time.Time) {
	if now.Before(q.nextReview) {
		return
	}
	q.nextReview = now.Add(time.Duration(q.backlog.Len()) * reviewRest)
	callsAhead, unitsAhead := 0, 0.0
	for place := q.backlog.Front(); place != nil; {
		c := place.Value.(*caller)
		place = place.Next()
		if c.mayNeverFit(&q.denial.Verdict) {
			q.release(c) // its answer will say so at once
		} else if !q.dismissIfLate(c, q.leastWait(now, callsAhead+1, unitsAhead+c.leastUnits())) {
			callsAhead++
			unitsAhead += c.leastUnits()
		}
	}
}

// leastWait returns the least time in which so much of the backlog can be served.
func (q *queue) leastWait(now time.Time, calls int, units float64) time.Duration {
	pace := q.denial.Pace
	if pace.IsPerCall {
		units = float64(calls)
	}
	paced := max(units-float64(pace.Burst), 0) * float64(pace.Unit)
	return max(q.retryAt.Sub(now), 0) + time.Duration(min(paced, float64(limit.MaxWindow)))
}

// dismissIfLate sends a caller of the backlog away if it has less time than it needs. A queue that has never been told to wait
// dismisses nobody.
func (q *queue) dismissIfLate(c *caller, needed time.Duration) (isDismissed bool) {
	if !q.hasDenial || c.deadline.IsZero() || needed < time.Until(c.deadline) {
		return false
	}
	c.dismissal = q.denial.Verdict
	c.dismissal.RetryAfter = needed
	q.remove(c)
	return true
}

func (q *queue) release(c *caller) {
	c.isAsking = true
	q.asking++
	q.remove(c)
}

// remove takes a caller out of the backlog, and wakes it.
func (q *queue) remove(c *caller) {
	q.backlog.Remove(c.place)
	q.units -= c.leastUnits()
	c.place = nil
	close(c.woken)
}
