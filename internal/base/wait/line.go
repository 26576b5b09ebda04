package wait

import (
	"container/list"
	"context"
	"fmt"
	"math"
	"net/netip"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// Lines keeps the callers of one process in order, with one line for each counter. Once a caller is denied, only the
// first caller of its line checks again, and then those for whom there is quota. If all of them did, a newcomer could
// overtake a caller any number of times.
//
// The zero value is ready for use.
type Lines struct {
	mu    sync.Mutex
	lines map[lineKey]*line

	turns Turns // of the callers that have given up
}

const (
	// mostUninformed is how many callers may check at the same time while nobody in their line has been denied. Allowed
	// requests then rarely wait for each other, and a large batch does not send all its checks in vain.
	mostUninformed = 32
	// mostReleased is how many callers may check at the same time if a verdict has shown that there is quota for them.
	mostReleased = 256
)

// lineKey has the fields of a request that select its counters.
type lineKey struct {
	key, route, tier, attributes string
	ip                           netip.Addr
	limit                        limit.CallerLimit
}

func lineKeyOf(req *limit.Request) lineKey {
	k := lineKey{key: req.Key, ip: req.IP}
	if req.Limit != nil {
		k.limit = *req.Limit
		k.limit.Estimate = 0
		return k
	}
	k.route, k.tier = req.Route, req.Tier
	if len(req.Attributes) > 0 {
		k.attributes = fmt.Sprintf("%q", req.Attributes) // sorted by name
	}
	return k
}

// A demand is a number of callers, and the least number of units that they cost.
type demand struct{ callers, units float64 }

func (d demand) plus(e demand) demand  { return demand{d.callers + e.callers, d.units + e.units} }
func (d demand) minus(e demand) demand { return demand{d.callers - e.callers, d.units - e.units} }

type line struct {
	places list.List // of *place; never empty

	joined, left demand // since the line began
	released     demand // of the places that may check now
	served       int64  // the units of the callers that have been allowed; only differences matter

	isDenied    bool          // some caller has been denied
	firstDenial chan struct{} // closed at that moment
	denial      limit.Verdict // that denial, or the latest that a first caller has got
	retryAt     time.Time     // of that denial; zero once the first caller has left

	nextDismissal time.Time // the earliest time for dismissLateCallers

	// recentShare is the part of the limit that the line has been served between two denials of its first caller. It is a
	// moving average from 0 to 1.
	recentShare    float64
	servedAtDenial int64

	freed chan struct{} // has a value if this process has settled a hold since the first caller last looked
}

func (l *line) first() *place { return l.places.Front().Value.(*place) }

// A place belongs to one caller.
type place struct {
	lines   *Lines
	key     lineKey
	line    *line
	element *list.Element

	units       int64  // the cost, or the estimate
	demand      demand // of this caller
	joinedUntil demand // the line's joined, including this caller

	released     bool          // the caller may check
	woken        chan struct{} // closed by a release or a dismissal; nil unless the caller waits for either
	servedBefore int64         // the line's served at the release
	hasChecked   bool

	ctx         context.Context // of the caller
	isDismissed bool            // the caller has too little time, and its demand has left the line
	neededWait  time.Duration   // of a dismissed caller
}

// join puts a new caller at the end of its line.
func (ls *Lines) join(ctx context.Context, req *limit.Request) *place {
	if ls == nil || req.Peek {
		ls = new(Lines) // the caller waits alone
	}
	// A job with an estimate may turn out to cost next to nothing.
	p := &place{ctx: ctx, lines: ls, key: lineKeyOf(req), units: expectedUnits(req), demand: demand{1, float64(requests.Units(req))}}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.open(p.key)
	p.line = l
	p.element = l.places.PushBack(p)
	l.joined = l.joined.plus(p.demand)
	p.joinedUntil = l.joined
	if l.letsNewcomerCheck(p) {
		p.release()
	}
	return p
}

// expectedUnits returns how many units must be left for a request, as far as the request itself tells.
func expectedUnits(req *limit.Request) int64 {
	switch {
	case req.Holds == nil || req.Cost > 0:
	case req.Estimate > 0:
		return req.Estimate
	case req.Limit != nil && req.Limit.Estimate > 0:
		return req.Limit.Estimate
	}
	return requests.Units(req)
}

// open returns a line, which it creates if necessary. The caller holds mu.
func (ls *Lines) open(key lineKey) *line {
	if ls.lines == nil {
		ls.lines = map[lineKey]*line{}
	}
	if ls.lines[key] == nil {
		ls.lines[key] = &line{firstDenial: make(chan struct{}), freed: make(chan struct{}, 1)}
	}
	return ls.lines[key]
}

// letsNewcomerCheck reports whether a caller may check as soon as it has joined. After a denial, that is so only if the check
// is sure to be denied too. The caller then does not wait in vain after a reset or a refund, which the first caller sleeps
// through.
func (l *line) letsNewcomerCheck(p *place) bool {
	if !l.isDenied {
		return l.places.Len() <= mostUninformed
	}
	return p.units >= l.first().units && time.Until(l.retryAt) > time.Second
}

// release requires the lock.
func (p *place) release() {
	if p.released || p.isDismissed {
		return
	}
	p.released = true
	p.servedBefore = p.line.served
	p.line.released = p.line.released.plus(p.demand)
	p.wake()
}

// wake requires the lock.
func (p *place) wake() {
	if p.woken != nil {
		close(p.woken)
		p.woken = nil
	}
}

// withdrawRelease requires the lock.
func (p *place) withdrawRelease() {
	if p.released {
		p.released = false
		p.line.released = p.line.released.minus(p.demand)
	}
}

// denied records a denial. It reports whether the caller is the first of its line, and then describes the line in next.
// Any other caller has to wait for its next release.
func (p *place) denied(v *limit.Verdict, next *retry) (isFirst bool) {
	p.lines.mu.Lock()
	defer p.lines.mu.Unlock()
	l := p.line
	p.hasChecked = true
	isFirst = l.first() == p
	if isFirst || !l.isDenied {
		l.denial = *v
		l.retryAt = time.Now().Add(v.RetryAfter)
	}
	if !l.isDenied {
		l.isDenied = true
		close(l.firstDenial)
	}
	if !isFirst {
		p.withdrawRelease()
		return false
	}
	share := min(float64(l.served-l.servedAtDenial)/float64(max(v.Limit, 1)), 1)
	l.recentShare += (share - l.recentShare) / 4
	l.servedAtDenial = l.served
	next.recentShare = l.recentShare
	next.hasFollowers = l.places.Len() > 1
	return true
}

// isWaiting reports whether the caller, or another caller of its line, has been told to wait.
func (p *place) isWaiting() bool {
	p.lines.mu.Lock()
	defer p.lines.mu.Unlock()
	return p.line.isDenied
}

// leave takes the caller out of its line. v is the caller's last verdict.
func (p *place) leave(v *limit.Verdict) {
	l := p.line
	p.lines.mu.Lock()
	defer p.lines.mu.Unlock()
	if l.first() == p {
		l.retryAt = time.Time{} // the next caller may need less quota
	}
	p.withdrawRelease()
	l.places.Remove(p.element)
	if !p.isDismissed {
		l.left = l.left.plus(p.demand)
	}
	if l.places.Len() == 0 {
		delete(p.lines.lines, p.key)
		return
	}
	if l.isDenied {
		l.first().release()
	} else {
		l.releaseWithin(mostUninformed, math.MaxInt64, nil)
	}
	if !v.Allowed {
		return
	}
	left := v.Remaining - (l.served - p.servedBefore) // other callers may have been served since the verdict
	if v.Limit == 0 {
		left = math.MaxInt64 // no limit applies
	}
	l.served += p.costUnder(algorithm.RuleOf(v.Rule))
	if v.Delay == 0 { // with a delay, no quota goes unused, and the turns must stay in order
		l.releaseWithin(mostReleased, left, algorithm.RuleOf(v.Rule))
	}
}

// costUnder returns what a rule charges the caller. The rule may be nil.
func (p *place) costUnder(rule *algorithm.Rule) int64 {
	if rule == nil {
		return p.units
	}
	return rule.CostOf(p.units)
}

// releaseWithin releases the first callers, as far as quota is left for them. If they checked one after the other, a line
// would serve only one caller per round trip, however high the limit is.
func (l *line) releaseWithin(callers int, left int64, rule *algorithm.Rule) {
	next := l.places.Front()
	for i := 0; i < callers && next != nil; i++ {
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
