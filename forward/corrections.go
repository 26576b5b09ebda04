package forward

import (
	"sync"
	"time"
)

const (
	// A dispatch whose looks or calls are unanswered is checked at this interval.
	correctEvery = 10 * time.Millisecond
	// A pass over the backlog ends when it has found this many dispatches unfinished, and the next pass continues from
	// there. A node with thousands of late checks would otherwise spend its time polling them.
	mostUnfinished = 32
	// mostWaitingLooks bounds the looks of those dispatches.
	mostWaitingLooks = 16 << 10
)

// corrections keeps the looks of dispatches that have ended, until the tallies know what became of their requests.
// See [fallback.Inquiry.Correct].
type corrections struct {
	router *Router

	mu           sync.Mutex
	recent       []*looks // dispatches that have ended since the last pass
	backlog      []*looks // dispatches that a pass has found unfinished
	waitingLooks int      // of both lists; a timer runs while there are any
}

// conclude takes over the looks of a dispatch that has ended. What is known already is sent at once, so that it arrives
// before the client's next request.
func (cs *corrections) conclude(l *looks) {
	if cs.correctAll(l) {
		return
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.waitingLooks >= mostWaitingLooks {
		return
	}
	if cs.waitingLooks == 0 {
		time.AfterFunc(correctEvery, cs.retry)
	}
	cs.recent = append(cs.recent, l)
	cs.waitingLooks += l.weight()
}

func (l *looks) weight() int { return 1 + len(l.sent) }

func (cs *corrections) retry() {
	cs.mu.Lock()
	recent, backlog := cs.recent, cs.backlog
	cs.recent = nil
	cs.mu.Unlock()

	var unfinished []*looks
	finished := 0
	poll := func(l *looks) {
		if cs.router.ended.Load() || cs.correctAll(l) {
			finished += l.weight()
		} else {
			unfinished = append(unfinished, l)
		}
	}
	for len(backlog) > 0 && len(unfinished) < mostUnfinished {
		poll(backlog[0])
		backlog[0] = nil
		backlog = backlog[1:]
	}
	for _, l := range recent {
		poll(l)
	}

	cs.mu.Lock()
	defer cs.mu.Unlock()
	backlog = append(backlog, unfinished...)
	cs.backlog = backlog
	cs.waitingLooks -= finished
	if cs.waitingLooks > 0 {
		time.AfterFunc(correctEvery, cs.retry)
	}
}

// correctAll sends the corrections of a dispatch that are known by now, and reports whether none is left.
func (cs *corrections) correctAll(l *looks) (done bool) {
	l.receive()
	now := cs.router.cfg.Now()
	for k, q := range l.inquiries {
		if q == nil || q.Correct(now) {
			delete(l.inquiries, k)
		}
	}
	return len(l.inquiries) == 0
}
