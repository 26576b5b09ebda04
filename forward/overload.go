package forward

import (
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/overload/admission"
)

const (
	// mostLateCalls is how many calls per second may be late at nodes that keep answering, before those nodes
	// count as overloaded.
	mostLateCalls = 500
	// mostLateCallsWhenBusy applies instead while checks are waiting for this node's own CPUs.
	mostLateCallsWhenBusy = 20
	// stalledAfter is how long an overloaded node must be silent to count as stalled instead.
	stalledAfter = 250 * time.Millisecond
	// overloadLasts is how long an overload outlasts its last late call.
	overloadLasts = 250 * time.Millisecond
)

// lateCalls notices when owners are overloaded. Tallies, their corrections and hurried reports would then add to the
// load, and make even more calls late. It is a leaky bucket that has room for the late calls of one second.
type lateCalls struct {
	mu      sync.Mutex
	emptyAt int64
}

// add counts a late call, and reports whether there have been more than the given number per second.
func (l *lateCalls) add(now int64, perSecond int) (overloaded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	level := max(0, time.Duration(l.emptyAt-now)) + time.Second/time.Duration(perSecond)
	level = min(level, time.Second+overloadLasts)
	l.emptyAt = now + int64(level)
	return level > time.Second
}

func (l *lateCalls) overloaded(now int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Duration(l.emptyAt-now) > time.Second
}

// OwnersAreOverloaded reports whether many of this node's calls are late although the other nodes keep answering.
func (r *Router) OwnersAreOverloaded(now int64) bool { return r.lateCalls.overloaded(now) }

// isLateFromOverload reports whether the k-th call is late because of load, and not because a node has failed.
func (r *dispatch) isLateFromOverload(k int, t *routes) bool {
	awaited := k >= len(r.states) || r.states[k].awaited
	if len(t.peers) == 0 || !awaited && !mayBeLoad(r.results[k].Err) {
		return false
	}
	heardAt, known := t.lastHeardFromCopies(r.calls[k].Partition)
	if k < len(r.states) && r.states[k].hinted { // the old holder has the call, and may be the node that has failed
		if holder, isConnected := r.states[k].peer.(connectedPeer); isConnected {
			heardAt = min(heardAt, holder.HeardAt())
		}
	}
	if !known || time.Duration(r.now-heardAt) >= stalledAfter {
		return false
	}
	late := &r.router.lateCalls
	if admission.IsOnBusyNode(r.ctx) {
		return late.add(r.now, mostLateCallsWhenBusy)
	}
	// A frozen node must not start an overload, although it has answered shortly after the calls that were in flight.
	// But an overloaded node pauses too, as for a garbage collection.
	keepsAnswering := heardAt >= r.began+int64(r.router.cfg.Deadline)/4
	if !keepsAnswering && !late.overloaded(r.now) {
		return false
	}
	return late.add(r.now, mostLateCalls)
}

// A connectedPeer knows when its node last answered anything.
type connectedPeer interface{ HeardAt() int64 }

// lastHeardFromCopies returns the earliest of the times at which the owner and the possible standbys of a partition last
// answered anything. The standby matters too, because an owner's answers wait for it.
func (t *routes) lastHeardFromCopies(partition int) (heardAt int64, known bool) {
	heardAt = never
	for _, i := range [...]int{t.ring.Owner(partition), t.ring.PreferredStandby(partition), t.ring.Standby(partition)} {
		if i == none || i == t.self {
			continue
		}
		peer, isConnected := t.peers[i].(connectedPeer)
		if !isConnected {
			return 0, false
		}
		heardAt = min(heardAt, peer.HeardAt())
	}
	return heardAt, heardAt != never
}
