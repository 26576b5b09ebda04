package fastpath

import (
	"net"
	"sync"
	"time"
)

const (
	// runnablePerCPU is how many goroutines may wait for each CPU before new connections are held back.
	runnablePerCPU = 12
	// paceInterval is how often the pacer looks for room while it holds connections back.
	paceInterval = time.Millisecond
	// shortTurn is how long goroutines may take to get a CPU before the pacer slows down.
	shortTurn = 10 * time.Millisecond
	// largestBatch is the most connections that one poll starts for each CPU.
	largestBatch = 64
	// After staleAfter, a connection has used half of a gateway's timeout, so its client may soon give up.
	staleAfter = 250 * time.Millisecond
	// After overdueAfter, a connection starts even if newer connections are waiting.
	overdueAfter = 3 * time.Second
)

// A pacer starts new connections only as fast as the CPUs can serve them. It is safe for concurrent use.
//
// The first request on a connection costs several times as much as later requests. If a slow node started a thousand
// connections at once, it would stop answering the other nodes. Its clients would time out and connect again, and the
// node would spend all its time on connections whose clients have already left.
//
// Connections start in the order of their arrival until the oldest is stale. Then the newest starts first, because its
// client has enough time left to get the response, and so keeps the connection.
type pacer struct {
	yield func() // waits behind the goroutines that are waiting for a CPU

	// These functions are called with mu held.
	start   func(c net.Conn, hungUp func() bool)
	discard func(c net.Conn)
	load    func() (runnable, cpus int)

	mu      sync.Mutex
	waiting []arrival // oldest first
	polling bool      // a call of poll is scheduled
	batch   int       // how many connections the last poll could start for each CPU
}

// An arrival is a connection that has been accepted, but not started yet.
type arrival struct {
	conn   net.Conn
	hungUp func() bool
	at     time.Time
}

// isAbandoned reports whether the connection is stale and its client has hung up. The client of a newer connection may
// have closed only its own side, and still be waiting for the response.
func (a arrival) isAbandoned(now time.Time) bool { return now.Sub(a.at) >= staleAfter && a.hungUp() }

// add starts a connection, now or later.
func (p *pacer) add(c net.Conn, hungUp func() bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.waiting = append(p.waiting, arrival{conn: c, hungUp: hungUp, at: now})
	runnable, cpus := p.load()
	p.startSome(now, runnablePerCPU*cpus-runnable)
	p.schedulePoll()
}

// poll starts a batch of connections even if the CPUs have no room, so that busy connections cannot keep new connections
// out. The batches grow as long as goroutines get a CPU quickly, so a fast node hardly holds connections back.
func (p *pacer) poll() {
	began := time.Now()
	p.yield()
	now := time.Now()

	p.mu.Lock()
	defer p.mu.Unlock()
	p.polling = false
	if now.Sub(began) < shortTurn {
		p.batch = min(p.batch+1, largestBatch)
	} else {
		p.batch = max(p.batch/2, 1)
	}
	p.discardAbandoned(now)
	if p.oldestHasWaited(now, overdueAfter) {
		oldest := p.popOldest()
		p.start(oldest.conn, oldest.hungUp)
	}
	runnable, cpus := p.load()
	p.startSome(now, max(p.batch*cpus, runnablePerCPU*cpus-runnable))
	p.schedulePoll()
}

// The remaining methods require p.mu.

func (p *pacer) schedulePoll() {
	if len(p.waiting) > 0 && !p.polling {
		p.polling = true
		time.AfterFunc(paceInterval, p.poll)
	}
}

// startSome starts at most the given number of connections.
func (p *pacer) startSome(now time.Time, most int) {
	for range min(most, len(p.waiting)) {
		var next arrival
		if p.oldestHasWaited(now, staleAfter) {
			next = p.popNewest()
		} else {
			next = p.popOldest()
		}
		if next.isAbandoned(now) {
			p.discard(next.conn)
		} else {
			p.start(next.conn, next.hungUp)
		}
	}
}

// discardAbandoned closes the oldest connections unread, up to the first whose client is still there.
func (p *pacer) discardAbandoned(now time.Time) {
	for len(p.waiting) > 0 && p.waiting[0].isAbandoned(now) {
		p.discard(p.popOldest().conn)
	}
}

func (p *pacer) oldestHasWaited(now time.Time, d time.Duration) bool {
	return len(p.waiting) > 0 && now.Sub(p.waiting[0].at) >= d
}

func (p *pacer) popOldest() arrival {
	oldest := p.waiting[0]
	p.waiting[0] = arrival{}
	p.waiting = p.waiting[1:]
	return oldest
}

func (p *pacer) popNewest() arrival {
	last := len(p.waiting) - 1
	newest := p.waiting[last]
	p.waiting[last] = arrival{}
	p.waiting = p.waiting[:last]
	return newest
}
