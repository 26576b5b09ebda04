// Package admission keeps a node productive when it gets more checks than its CPUs can handle.
//
// Go's scheduler has no priorities. If a node started every check on arrival, messages from other nodes
// would wait behind thousands of goroutines, and forwarded checks would time out after most of their
// work was done. A [Queue] starts only a few checks at a time. The others sleep, and their deadline for
// the owner's answer has not begun yet.
//
// A fixed limit would also hold checks back when those in progress are just waiting for a slow peer or
// disk. So whenever a CPU is idle, the queue stops counting the checks in progress, unless the process
// has just been throttled.
package admission

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The weight of a request estimates its CPU time: requestWeight, plus 1 for each of its checks.
	requestWeight = 7
	weightPerCPU  = 256

	maxWaiting = 8192

	// pollInterval is how often the queue looks for an idle CPU while requests are waiting.
	pollInterval = time.Millisecond

	// shedsPerPoll is how many patient requests are rejected at a time, as long as their callers keep waiting.
	// A rejection costs almost as much as a decision. After a stall, hundreds of requests are overdue at once. If all
	// were rejected, they and their successors would delay the admitted checks beyond their deadline, the next
	// hundreds would become overdue meanwhile, and the node would never catch up.
	shedsPerPoll = 2
)

// ErrOverloaded means that the queue was full, or that a request waited for too long.
var ErrOverloaded = errors.New("the node is overloaded")

// A Queue admits requests in the order of their arrival. It is safe for concurrent use.
type Queue struct {
	capacity   int
	hasIdleCPU func() bool // called with mu held

	polling atomic.Bool // a call of poll is scheduled; written with mu held

	mu         sync.Mutex
	epoch      uint64 // requests that were admitted in earlier epochs no longer count
	used       int    // the weight of this epoch's requests in progress
	waiting    []*waiter
	nextExpiry time.Time // no waiter expires earlier
	nextPoll   time.Time
	backlog    backlog
	throttling throttling
	stats      Stats
}

// Stats counts requests since the queue was created.
type Stats struct {
	Queued   uint64 // had to wait
	Rejected uint64 // were not admitted
}

// A Ticket stands for an admitted request.
type Ticket struct {
	Queued time.Time // when the request began to wait; zero if it started at once

	epoch  uint64
	weight int
}

type waiter struct {
	weight int
	since  time.Time
	expiry time.Time
	turn   chan Ticket
}

// New returns a queue for the CPUs of this process.
func New() *Queue {
	return &Queue{capacity: weightPerCPU * runtime.GOMAXPROCS(0), hasIdleCPU: NewScheduler().hasIdleCPU}
}

// Enter waits until a request with the given number of checks may start. Unless Enter returns an error,
// the caller must call Leave as soon as the checks are decided.
//
// If ctx ends, Enter returns its error, but only when it is the request's turn. Until then the request
// occupies its connection, which slows down a client that keeps giving up and sending more.
func (q *Queue) Enter(ctx context.Context, checks int) (Ticket, error) {
	ticket, w, err := q.admitOrEnqueue(ctx, requestWeight+checks)
	if w == nil {
		return ticket, err
	}
	ticket = <-w.turn
	now := time.Now()
	err = w.expired(ctx, now)
	if err == nil {
		return ticket, nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if errors.Is(err, ErrOverloaded) {
		q.backlog.add(w.since, now)
		hasRoom := ticket.weight > 0
		mayStart := q.backlog.isBrief() || hasRoom && w.isPatient()
		if mayStart && ctx.Err() == nil && w.callerWaits(now) {
			return q.startOverdue(w, ticket), nil
		}
	}
	q.stats.Rejected++
	q.release(ticket)
	return Ticket{}, err
}

// Leave makes room for the next request.
func (q *Queue) Leave(t Ticket) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.release(t)
}

// Busy reports whether requests are waiting, or were a moment ago.
func (q *Queue) Busy() bool { return q.polling.Load() }

// Stats returns the current counts.
func (q *Queue) Stats() Stats {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.stats
}

// admitOrEnqueue returns a ticket, a waiter or an error.
func (q *Queue) admitOrEnqueue(ctx context.Context, weight int) (Ticket, *waiter, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.used >= q.capacity && len(q.waiting) == 0 {
		q.forgetIfIdle(time.Now())
	}
	if q.used < q.capacity {
		return q.take(weight), nil, nil
	}
	if len(q.waiting) >= maxWaiting {
		q.stats.Rejected++
		return Ticket{}, nil, ErrOverloaded
	}
	now := time.Now()
	w := &waiter{weight: weight, since: now, expiry: expiry(ctx, now), turn: make(chan Ticket, 1)}
	q.noteExpiry(w)
	q.waiting = append(q.waiting, w)
	q.stats.Queued++
	q.schedulePoll()
	return Ticket{}, w, nil
}

// poll keeps the queue moving if no request leaves.
func (q *Queue) poll() {
	fired := time.Now() // waiting for the lock is no sign of throttling
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	q.throttling.observe(q.nextPoll, fired)
	q.dropExpired(now)
	q.forgetIfIdle(now)
	q.admitWaiting()
	if len(q.waiting) == 0 {
		q.polling.Store(false)
		return
	}
	q.startPollTimer()
}

// The remaining methods of Queue require q.mu.

func (q *Queue) take(weight int) Ticket {
	q.used += weight
	return Ticket{epoch: q.epoch, weight: weight}
}

func (q *Queue) takeFor(w *waiter) Ticket {
	t := q.take(w.weight)
	t.Queued = w.since
	return t
}

// startOverdue admits a request although there may be no room. The ticket is the one that woke it.
func (q *Queue) startOverdue(w *waiter, t Ticket) Ticket {
	if t.weight > 0 {
		return t
	}
	return q.takeFor(w)
}

func (q *Queue) release(t Ticket) {
	if t.epoch == q.epoch {
		q.used -= t.weight
		q.admitWaiting()
	}
}

// forgetIfIdle stops counting the requests in progress if they leave a CPU idle.
func (q *Queue) forgetIfIdle(now time.Time) {
	if !q.throttling.isActive(now) && q.hasIdleCPU() {
		q.epoch++
		q.used = 0
	}
}

// dropExpired wakes the requests that have waited for too long. They can be anywhere in the queue,
// because their callers have different timeouts.
func (q *Queue) dropExpired(now time.Time) {
	if now.Before(q.nextExpiry) {
		return
	}
	q.nextExpiry = now.Add(maxWait)
	shed := 0
	q.waiting = slices.DeleteFunc(q.waiting, func(w *waiter) bool {
		postponed := shed >= shedsPerPoll && w.isPatient() && w.callerWaits(now)
		if postponed || now.Before(w.expiry) {
			q.noteExpiry(w)
			return false
		}
		shed++
		w.turn <- Ticket{} // it will find that it has expired
		return true
	})
}

func (q *Queue) noteExpiry(w *waiter) {
	if w.expiry.Before(q.nextExpiry) {
		q.nextExpiry = w.expiry
	}
}

func (q *Queue) admitWaiting() {
	for len(q.waiting) > 0 && q.used < q.capacity {
		w := q.pop()
		w.turn <- q.takeFor(w)
	}
}

func (q *Queue) pop() *waiter {
	w := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	return w
}

func (q *Queue) schedulePoll() {
	if !q.polling.Load() {
		q.polling.Store(true)
		q.startPollTimer()
	}
}

func (q *Queue) startPollTimer() {
	q.nextPoll = time.Now().Add(pollInterval)
	time.AfterFunc(pollInterval, q.poll)
}

// expired returns the reason why the request must not start any more, or nil.
func (w *waiter) expired(ctx context.Context, now time.Time) error {
	if !now.Before(w.expiry) {
		return ErrOverloaded
	}
	return ctx.Err()
}

// callerWaits reports whether an overdue request has a quarter of its caller's timeout left. With less, the answer
// would probably be late, and the caller could fail open.
func (w *waiter) callerWaits(now time.Time) bool {
	half := w.expiry.Sub(w.since)
	return now.Before(w.expiry.Add(half / 2))
}

// isPatient reports whether the caller's timeout is at least a second, as far as the node knows. Even after three
// quarters of it, a rejection has as much time to arrive as that of a gateway's request.
func (w *waiter) isPatient() bool { return w.expiry.Sub(w.since) >= gatewayTimeout }
