package wait

import (
	"container/list"
	"context"
	"fmt"
	"math"
	"net/netip"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Lines keeps the denied callers of one process in order. Only the first caller of a line repeats its check. If all
// of them did, the winner would be random, and a newcomer could overtake a caller any number of times.
//
// A line exists only while somebody is denied, so allowed requests do not wait for each other. The zero value is
// ready for use.
type Lines struct {
	mu    sync.Mutex
	lines map[lineKey]*line
}

// lineKey has the fields of a request that select its counters.
type lineKey struct {
	key, route, tier, attributes string
	ip                           netip.Addr
	limit                        limit.CallerLimit
}

func lineKeyOf(req *limit.Request) lineKey {
	k := lineKey{key: req.Key, route: req.Route, tier: req.Tier, ip: req.IP}
	if len(req.Attributes) > 0 {
		k.attributes = fmt.Sprintf("%q", req.Attributes) // sorted by name
	}
	if req.Limit != nil {
		k.limit = *req.Limit
	}
	return k
}

type line struct {
	places  list.List     // of *place; never empty
	units   float64       // of all places
	denial  limit.Verdict // the latest that a first caller has got
	retryAt time.Time     // of that denial
}

func (l *line) first() *place { return l.places.Front().Value.(*place) }

// A place belongs to one caller, who may be in a line or not.
type place struct {
	lines *Lines
	key   lineKey
	units int64

	line    *line // nil: the caller is in no line
	element *list.Element
	isFirst chan struct{} // closed when nobody is ahead
}

// placeFor returns a place that is in no line yet.
func (ls *Lines) placeFor(req *limit.Request) *place {
	if ls == nil || req.Peek {
		ls = new(Lines) // the caller waits alone
	}
	return &place{lines: ls, key: lineKeyOf(req), units: req.Units()}
}

// joinExisting puts a new caller at the end of its line, if there is one, and reports whether it did.
func (p *place) joinExisting() bool {
	p.lines.mu.Lock()
	defer p.lines.mu.Unlock()
	l := p.lines.lines[p.key]
	if l == nil || l.letsCheck(p.units) {
		return false
	}
	p.append(l)
	return true
}

// letsCheck reports whether a new caller may check before it joins the line, because the check is sure to be denied.
// The caller then learns at once if its cost can never fit. It also does not wait in vain after a reset or a refund,
// which the first caller sleeps through.
func (l *line) letsCheck(units int64) bool {
	if rule := l.denial.Rule; rule != nil && units > max(rule.Limit, rule.Burst+1) {
		return true
	}
	return units >= l.first().units && time.Until(l.retryAt) > time.Second
}

// denied records a denial, and puts the caller into its line if it is not there yet. It reports whether the caller is
// the first, and whether others wait behind it.
func (p *place) denied(v *limit.Verdict) (isFirst, hasFollowers bool) {
	p.lines.mu.Lock()
	defer p.lines.mu.Unlock()
	if p.line == nil {
		p.append(p.lines.open(p.key))
	}
	if p.line.first() != p {
		return false, false
	}
	p.line.denial = *v
	p.line.retryAt = time.Now().Add(v.RetryAfter)
	return true, p.line.places.Len() > 1
}

// open returns a line, which it creates if necessary. The caller holds mu.
func (ls *Lines) open(key lineKey) *line {
	if ls.lines == nil {
		ls.lines = map[lineKey]*line{}
	}
	if ls.lines[key] == nil {
		ls.lines[key] = new(line)
	}
	return ls.lines[key]
}

// append requires the lock.
func (p *place) append(l *line) {
	p.line = l
	p.element = l.places.PushBack(p)
	p.isFirst = make(chan struct{})
	l.units += float64(p.units)
	if l.first() == p {
		close(p.isFirst)
	}
}

// leave takes the caller out of its line, if it is in one.
func (p *place) leave() {
	l := p.line
	if l == nil {
		return
	}
	p.lines.mu.Lock()
	defer p.lines.mu.Unlock()
	wasFirst := l.first() == p
	l.places.Remove(p.element)
	l.units -= float64(p.units)
	switch {
	case l.places.Len() == 0:
		delete(p.lines.lines, p.key)
	case wasFirst:
		close(l.first().isFirst)
	}
}

// awaitFront waits until nobody is ahead of a caller that has just joined its line. If that would take too long for
// the deadline of ctx, it gives up at once. The verdict and the error are then the result of the caller's Wait.
func (p *place) awaitFront(ctx context.Context) (denial limit.Verdict, reached bool, err error) {
	denial = p.expectedDenial()
	if denial.RetryAfter >= untilEnd(ctx) {
		if denial.Rule != nil && denial.Rule.Algorithm == limit.LeakyBucket {
			return denial, false, context.DeadlineExceeded
		}
		return denial, false, nil
	}
	select {
	case <-p.isFirst:
		return denial, true, nil
	case <-ctx.Done():
		return denial, false, ctx.Err()
	}
}

// expectedDenial returns the line's denial, with the least time that the line's last caller has to wait if nobody
// ahead gives up.
func (p *place) expectedDenial() limit.Verdict {
	p.lines.mu.Lock()
	defer p.lines.mu.Unlock()
	l := p.line
	denial := l.denial
	denial.RetryAfter = max(time.Until(l.retryAt), 0)
	rule := denial.Rule
	if rule == nil || rule.Limit == 0 {
		return denial
	}
	windows := (l.units - float64(l.first().units)) / float64(rule.Limit)
	switch rule.Algorithm {
	case limit.TokenBucket:
	case limit.LeakyBucket: // the owner's queue is full too
		windows += float64(max(rule.Burst-p.units, 0)) / float64(rule.Limit)
	default: // the quota of a whole window may return at once
		windows = math.Floor(windows)
	}
	denial.RetryAfter += time.Duration(min(windows*float64(rule.Window), float64(limit.MaxWindow)))
	return denial
}
