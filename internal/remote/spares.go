package remote

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// mostSpares bounds the spare charges of a process.
const mostSpares = 1024

// spareCharges keeps a flood that an inner limit denies from reaching the servers through an outer limit, which would count
// and refund each request. The outer limit's charge is not refunded at once, but pays for the next equal request. If no
// such request runs, the charge is refunded a moment later.
type spareCharges struct {
	refund func(*limit.Request)
	count  atomic.Int64 // len(all), which is read without the lock

	mu       sync.Mutex
	all      map[*algorithm.Rule]*spare // by the Rule of its verdict, which no other verdict has
	idle     map[owner.ID][]*spare      // by request; never empty
	isClosed bool
	timers   sync.WaitGroup
}

// A spare is a charge that the servers have counted, and that no request has used yet.
type spare struct {
	req       limit.Request
	id        owner.ID
	subject   subject
	verdict   limit.Verdict
	chargedAt int64
	paysUntil int64 // the timer does not suffice, because it fires late in a frozen instance
	isIdle    bool  // no request is trying to use it
	timer     *time.Timer
}

func newSpareCharges(refund func(*limit.Request)) *spareCharges {
	return &spareCharges{refund: refund, all: map[*algorithm.Rule]*spare{}, idle: map[owner.ID][]*spare{}}
}

// shelfLife returns how long after a check its charge may pay for another request, or be refunded. That moves the
// charge in time, so the shelf life is a small part of the window, and ends well before the charge does.
func shelfLife(checked *limit.Verdict) time.Duration {
	isOneCharge := checked.Limits() == nil && len(verdicts.Charged(checked)) == 1
	if !isOneCharge || checked.Source != limit.SourceForwarded || checked.Rule.Algorithm == limit.LeakyBucket {
		return 0
	}
	life := min(repeatFor, checked.ResetAfter/2)
	if checked.Rule.Calendar == limit.NoCalendar {
		life = min(life, checked.Rule.Window/20)
	}
	return life
}

// keep takes the charge of a check that was made so long ago. If it returns false, the caller has to refund the charge.
func (ss *spareCharges) keep(now int64, keys *denialKeys, req *limit.Request, checked *limit.Verdict, age time.Duration) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.all[algorithm.RuleOf(checked.Rule)]
	if s == nil {
		life := shelfLife(checked) - age
		if life <= 0 || len(ss.all) >= mostSpares || ss.isClosed {
			return false
		}
		s = &spare{req: *req, id: keys.request, subject: keys.subject, verdict: *checked, chargedAt: now - int64(age)}
		s.paysUntil = now + int64(life)
		ss.add(s, life)
	}
	s.isIdle = true
	ss.idle[s.id] = append(ss.idle[s.id], s)
	return true
}

// add requires the lock.
func (ss *spareCharges) add(s *spare, life time.Duration) {
	rule := *algorithm.RuleOf(s.verdict.Rule)
	s.verdict.Rule = rule.Public()
	s.verdict.Source = limit.SourceLease // so that it gets no second shelf life
	ss.all[&rule] = s
	ss.count.Add(1)
	ss.timers.Add(1)
	s.timer = time.AfterFunc(life, func() {
		defer ss.timers.Done()
		ss.end(now(), func(other *spare) bool { return other == s })
	})
}

// take returns the verdict of a spare charge for the request, if there is one.
func (ss *spareCharges) take(now int64, id owner.ID) (v limit.Verdict, found bool) {
	if ss.count.Load() == 0 {
		return v, false
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	idle := ss.idle[id]
	if len(idle) == 0 {
		return v, false
	}
	s := idle[len(idle)-1]
	if now >= s.paysUntil {
		return v, false
	}
	ss.removeIdle(s)
	v = s.verdict
	v.ResetAfter = max(v.ResetAfter-time.Duration(now-s.chargedAt), 1)
	return v, true
}

// removeIdle requires the lock.
func (ss *spareCharges) removeIdle(s *spare) {
	s.isIdle = false
	ss.idle[s.id] = slices.DeleteFunc(ss.idle[s.id], func(other *spare) bool { return other == s })
	if len(ss.idle[s.id]) == 0 {
		delete(ss.idle, s.id)
	}
}

// refundAll refunds a client's idle charges under one limit, and reports whether there were any.
func (ss *spareCharges) refundAll(now int64, of subject) bool {
	return ss.count.Load() > 0 && ss.end(now, func(s *spare) bool { return s.subject == of && s.isIdle })
}

// end forgets the spares that match. It refunds those that are idle, and reports whether there were any. The others belong
// to their requests. A charge that has expired is not refunded, because that would allow an extra request.
func (ss *spareCharges) end(now int64, matches func(*spare) bool) bool {
	var unused []*spare
	ss.mu.Lock()
	for rule, s := range ss.all {
		if !matches(s) {
			continue
		}
		delete(ss.all, rule)
		ss.count.Add(-1)
		if s.timer.Stop() {
			ss.timers.Done()
		}
		if s.isIdle {
			ss.removeIdle(s)
			unused = append(unused, s)
		}
	}
	ss.mu.Unlock()
	var refunds sync.WaitGroup
	for _, s := range unused {
		if now < s.chargedAt+int64(s.verdict.ResetAfter) {
			refunds.Go(func() { ss.refund(&s.req) })
		}
	}
	refunds.Wait()
	return len(unused) > 0
}

// close refunds all idle charges.
func (ss *spareCharges) close() {
	ss.mu.Lock()
	ss.isClosed = true
	ss.mu.Unlock()
	ss.end(now(), func(*spare) bool { return true })
	ss.timers.Wait()
}
