package lease

import (
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A lease ends when there were fewer than quietChecks in a quietPeriod: 40 a second.
const (
	quietChecks = 4
	quietPeriod = 100 * time.Millisecond
)

// lease is what a node has borrowed of one counter, and how much its checks need.
type lease struct {
	id      owner.ID
	counter []byte
	rule    *algorithm.Rule

	mu sync.Mutex
	borrow.Lease
	// What the owner said last, for verdicts.
	free, resetAt int64
	// What checks have asked for, also in vain.
	demand, before int64 // units in this tick, and in the one before
	checks         int   // since counted
	counted        int64

	due    int64
	little int64 // with less left the owner is asked before the next tick; 0: it is not
	low    bool  // that is so
	ending bool  // nothing more is wanted
}

func newLease(now int64, c *owner.Call) *lease {
	return &lease{id: c.ID, counter: slices.Clone(c.Counter), rule: c.Rule, due: now, counted: now, demand: busyChecks * min(c.Cost, c.Rule.Capacity())}
}

// take also reports whether a request has just become due.
func (l *lease) take(now, cost int64, v *limit.Verdict) (taken, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.checks++
	l.demand = min(l.demand+cost, limit.MaxCost)
	left := l.Left(now) - cost
	if cost < 1 || left < 0 {
		return false, false
	}
	l.Spend(now, cost)
	*v = limit.Verdict{
		Allowed: true, Source: limit.SourceLease, Limit: l.rule.Capacity(),
		Remaining: l.free + left, ResetAfter: time.Duration(max(0, l.resetAt-now)),
	}
	if due = left < l.little; due {
		l.little, l.low = 0, true
	}
	return true, due
}

func (l *lease) giveBack(taken, cost int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Return(taken, cost)
}

// tick returns the lease's request if one is due, and when to look again.
func (l *lease) tick(now int64) (r Request, due bool, next int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ticks := now >= l.due
	if ticks {
		l.due = now + int64(l.rule.LeaseTick())
	}
	if !ticks && !l.low || l.Asking() { // an owner that is slower than a tick is not asked more for it
		return r, false, l.due
	}
	if passed := now - l.counted; passed >= int64(quietPeriod) {
		l.ending = l.ending || int64(l.checks)*int64(quietPeriod) < quietChecks*passed
		l.checks, l.counted = 0, now
	}
	want := 2 * max(l.demand, l.before)
	if ticks {
		l.demand, l.before = 0, l.demand
	}
	return l.request(now, want), true, l.due
}

func (l *lease) end(now int64) Request {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ending = true
	return l.request(now, 0)
}

func (l *lease) request(now, want int64) Request {
	if l.ending {
		want = 0
	}
	l.little, l.low = 0, false
	r := Request{Request: l.Request(now, want, want, l.rule.LeaseTick()), ID: l.id, lease: l, sent: now}
	r.Counter, r.Rule = l.counter, l.rule.ID()
	return r
}

func (l *lease) answer(r *Request, reply *borrow.Reply) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.Answer(&r.Request, reply) && reply != nil && !reply.Unknown {
		l.free, l.resetAt = reply.Free, r.sent+int64(reply.ResetAfter)
		l.little = (reply.Right - r.Spent) / earlyDivisor
	}
}

// earlyDivisor is the part of a lease that is left when its owner is asked early. A lease is for two ticks, so
// at half each would be renewed twice.
const earlyDivisor = 3

func (l *lease) expire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Expire()
}

// ended reports whether the owner needs to hear nothing more.
func (l *lease) ended(now int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ending && l.Over(now)
}
