package wait

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// mostTurns bounds the memory that clients can use up by hanging up. Turns that follow each other count as one.
	mostTurns = 10_000
	// sweepEvery is how often turns that have passed are forgotten.
	sweepEvery = time.Second
)

// CheckFunc decides a request.
type CheckFunc func(context.Context, limit.Request) (limit.Verdict, error)

// Turns keeps the turns of callers that have given up, for the next callers of this process.
//
// A refund cannot return a turn. The owner knows only where its queue ends, so a refund frees the last turn, which may
// belong to a caller that is still waiting. A turn that stays paid for can be shared with nobody.
//
// The zero value is ready for use.
type Turns struct {
	count atomic.Int64 // of all spare turns; it is read without the lock

	mu    sync.Mutex
	spare map[turnKey][]Turn // sorted by start, and never empty
	swept time.Time
}

// turnKey has the fields of a request that select its counters.
type turnKey struct {
	counterKey
	claimed, preflight, secret, readable, unverified bool
}

func turnKeyOf(req *limit.Request) turnKey {
	k := turnKey{
		counterKey: counterKeyOf(req), claimed: req.Claimed, preflight: req.Preflight,
		secret: req.Secret, readable: req.Readable, unverified: req.UnverifiedIP,
	}
	if req.Limit == nil {
		return k
	}
	k.limit = *req.Limit                // a request with an estimate needs a hold, which a spare turn lacks
	if !req.Claimed && !req.Preflight { // no limit counts the address
		k.ip = netip.Addr{}
	}
	return k
}

// Take gives req a spare turn, and returns the verdict for it. If ok is false, the caller has to check req as usual.
// Take calls check only to peek, and only if it has a turn for req. The client may have been blocked since that turn
// was paid for, or its limit may have changed.
func (ts *Turns) Take(ctx context.Context, req *limit.Request, check CheckFunc, now func() time.Time) (v limit.Verdict, turn Turn, ok bool) {
	if ts.count.Load() == 0 || req.Peek || req.Cost < 0 {
		return v, turn, false
	}
	key := turnKeyOf(req)
	if !ts.has(key, req, now()) {
		return v, turn, false
	}
	peek := *req
	peek.Peek = true
	peek.MaxDelay = 0
	v, err := check(ctx, peek)
	if err != nil || slices.ContainsFunc(verdicts.Limits(&v), forbidsSpareTurn) {
		return v, turn, false
	}
	answered := now()
	turn, ok = ts.take(key, req, &v, answered)
	if ok {
		free.Allow(&v) // the caller that gave up has paid
		v.Delay = turn.start.Sub(answered)
	}
	return v, turn, ok
}

// forbidsSpareTurn reports whether a limit stands in the way of a request that is already paid for.
func forbidsSpareTurn(l limit.Verdict) bool {
	if l.Rule == nil {
		return true
	}
	return !l.Rule.Shadow && (l.Reason != limit.NoReason || l.Source == limit.SourceFallback)
}

func (ts *Turns) has(key turnKey, req *limit.Request, now time.Time) bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.sweep(now)
	return firstFit(ts.spare[key], req, now) >= 0
}

// take removes the earliest turn for req. peeked is the current state of the request's limits.
func (ts *Turns) take(key turnKey, req *limit.Request, peeked *limit.Verdict, now time.Time) (turn Turn, ok bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	limits := verdicts.Limits(peeked)
	turns := slices.DeleteFunc(ts.spare[key], func(t Turn) bool {
		queue := slices.IndexFunc(limits, func(l limit.Verdict) bool { return isSameRule(algorithm.RuleOf(l.Rule), t.price.rule) })
		return queue < 0 || !t.isIn(&limits[queue], now)
	})
	if i := firstFit(turns, req, now); i >= 0 {
		turn, turns[i], ok = turns[i].cut(requests.Units(req), now)
	}
	ts.set(key, turns, now)
	return turn, ok
}

// firstFit returns the index of the first turn that has room for req within its MaxDelay, or -1.
func firstFit(turns []Turn, req *limit.Request, now time.Time) int {
	return slices.IndexFunc(turns, func(t Turn) bool {
		first, _, fits := t.cut(requests.Units(req), now)
		return fits && (req.MaxDelay == 0 || first.start.Sub(now) <= max(req.MaxDelay, 0))
	})
}

// GiveBack keeps the turn of a request that will not run.
func (ts *Turns) GiveBack(req *limit.Request, turn Turn, now time.Time) {
	if turn.length == 0 {
		return
	}
	key := turnKeyOf(req)
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.sweep(now)
	if ts.count.Load() >= mostTurns {
		return
	}
	turns := ts.spare[key]
	i, _ := slices.BinarySearchFunc(turns, turn.start, func(t Turn, start time.Time) int { return t.start.Compare(start) })
	turns = slices.Insert(turns, i, turn)
	turns = joinNext(turns, i)
	turns = joinNext(turns, i-1)
	ts.set(key, turns, now)
}

// joinNext joins turns[i] and the turn after it, if that is possible.
func joinNext(turns []Turn, i int) []Turn {
	if i < 0 || i+1 >= len(turns) || !turns[i].join(&turns[i+1]) {
		return turns
	}
	return slices.Delete(turns, i+1, i+2)
}

// set stores the turns of a key, except those that are used up or have passed. The caller holds mu.
func (ts *Turns) set(key turnKey, turns []Turn, now time.Time) {
	turns = slices.DeleteFunc(turns, func(t Turn) bool { return t.length <= 0 || !t.end().After(now) })
	ts.count.Add(int64(len(turns) - len(ts.spare[key])))
	if len(turns) == 0 {
		delete(ts.spare, key)
		return
	}
	if ts.spare == nil {
		ts.spare = map[turnKey][]Turn{}
	}
	ts.spare[key] = turns
}

// sweep forgets the turns that have passed. The caller holds mu.
func (ts *Turns) sweep(now time.Time) {
	if now.Sub(ts.swept).Abs() < sweepEvery {
		return
	}
	ts.swept = now
	for key, turns := range ts.spare {
		ts.set(key, turns, now)
	}
}
