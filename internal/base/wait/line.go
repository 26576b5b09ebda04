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

// Lines keeps the denied callers of one process in order. Only the first caller of a line repeats its check, and then
// those for whom there is quota. If all of them did, a newcomer could overtake a caller any number of times.
//
// A line exists only while somebody is denied, so allowed requests do not wait for each other. The zero value is
// ready for use.
type Lines struct {
	mu    sync.Mutex
	lines map[lineKey]*line

	turns Turns // of the callers that have given up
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
	served  int64         // the units of the callers that have been allowed; only differences matter
}

func (l *line) first() *place { return l.places.Front().Value.(*place) }

// A place belongs to one caller, who may be in a line or not.
type place struct {
	lines *Lines
	key   lineKey
	units int64

	line     *line // nil: the caller is in no line
	element  *list.Element
	mayCheck chan struct{} // closed when nobody is ahead, or when there is quota for this caller and all those ahead
	released bool          // mayCheck is closed

	servedBefore int64 // the line's served at the release

	// What the line had behind its first caller when this caller had joined. Both are 0 after a release.
	callersWaiting int
	unitsWaiting   float64
}

// release requires the lock.
func (p *place) release() {
	if !p.released {
		p.released = true
		p.servedBefore = p.line.served
		p.callersWaiting, p.unitsWaiting = 0, 0
		close(p.mayCheck)
	}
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
	if rule := l.denial.Rule; rule != nil && rule.CostOf(units) > max(rule.Limit, rule.Burst+1) {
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
		if p.released { // another process has taken the quota
			p.released = false
			p.mayCheck = make(chan struct{})
		}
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
	p.mayCheck = make(chan struct{})
	l.units += float64(p.units)
	p.callersWaiting = l.places.Len() - 1
	p.unitsWaiting = l.units - float64(l.first().units)
	l.first().release()
}

// leave takes the caller out of its line, if it is in one. v is the caller's last verdict.
func (p *place) leave(v *limit.Verdict) {
	l := p.line
	if l == nil {
		return
	}
	p.lines.mu.Lock()
	defer p.lines.mu.Unlock()
	l.places.Remove(p.element)
	l.units -= float64(p.units)
	if l.places.Len() == 0 {
		delete(p.lines.lines, p.key)
		return
	}
	l.first().release()
	if !v.Allowed {
		return
	}
	left := v.Remaining - (l.served - p.servedBefore) // other callers may have been served since the verdict
	if v.Limit == 0 {
		left = math.MaxInt64 // no limit applies
	}
	l.served += p.costUnder(v.Rule)
	if v.Delay == 0 { // with a delay, no quota goes unused, and the turns must stay in order
		l.releaseWithin(left, v.Rule)
	}
}

// costUnder returns what a rule charges the caller. The rule may be nil.
func (p *place) costUnder(rule *limit.Rule) int64 {
	if rule == nil {
		return p.units
	}
	return rule.CostOf(p.units)
}

// mostReleased is how many callers of a line may check at the same time.
const mostReleased = 256

// releaseWithin releases the callers for whom quota is left. If they checked one after the other, a line
// would serve only one caller per round trip, however high the limit is.
func (l *line) releaseWithin(left int64, rule *limit.Rule) {
	next := l.places.Front()
	for i := 0; i < mostReleased && next != nil; i++ {
		p := next.Value.(*place)
		cost := p.costUnder(rule)
		if cost > left {
			return
		}
		left -= cost
		p.release()
		next = next.Next()
	}
}

// awaitFront waits until a caller that has just joined its line may check. If that would take too long for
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
	case <-p.mayCheck:
		return denial, true, nil
	case <-ctx.Done():
		return denial, false, ctx.Err()
	}
}

// expectedDenial returns the line's denial, with the least time that the caller has to wait if nobody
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
	units := p.unitsWaiting
	if rule.PerRequest || rule.Algorithm == limit.Concurrency {
		units = float64(p.callersWaiting)
	}
	windows := units / float64(rule.Limit)
	switch rule.Algorithm {
	case limit.TokenBucket:
	case limit.LeakyBucket: // the owner's queue is full too
		windows += float64(max(rule.Burst-rule.CostOf(p.units), 0)) / float64(rule.Limit)
	default: // the quota of a whole window may return at once
		windows = math.Floor(windows)
	}
	denial.RetryAfter += time.Duration(min(windows*float64(rule.Window), float64(limit.MaxWindow)))
	return denial
}
