package forward

import (
	"sync"
	"time"
)

const (
	// mostLateCalls is how many calls per second may be late at owners that keep answering, before those owners
	// count as overloaded.
	mostLateCalls = 500
	// stalledAfter is how long an owner must be silent to count as stalled instead.
	stalledAfter = 250 * time.Millisecond
)

// lateCalls notices when owners are overloaded. Tallies and their corrections would then multiply the load.
type lateCalls struct {
	mu              sync.Mutex
	since           int64
	count           int
	overloadedUntil int64
}

// add counts a late call, and reports whether there have been too many within the last second.
func (l *lateCalls) add(now int64) (overloaded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now-l.since >= int64(time.Second) {
		l.since, l.count = now, 0
	}
	l.count++
	if l.count > mostLateCalls {
		l.overloadedUntil = now + int64(time.Second)
	}
	return now < l.overloadedUntil
}

// ownerIsOverloaded reports whether the k-th call is late because of load, and not because its owner has failed.
func (r *round) ownerIsOverloaded(k int, t *routes) bool {
	awaited := k >= len(r.states) || r.states[k].awaited
	if len(t.peers) == 0 || !awaited && !mayBeLoad(r.results[k].Err) {
		return false
	}
	peer, isRemote := t.peers[t.ring.Owner(r.calls[k].Partition)].(interface{ Silence() time.Duration })
	return isRemote && peer.Silence() < stalledAfter && r.router.lateCalls.add(r.now)
}
