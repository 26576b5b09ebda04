package peerrpc

import (
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// askable is how long a member that gossip has given up can still be reached, because it is
// still asked for counters.
const askable = time.Duration(transfer.AskDeadFor)

// addresses tells where members can be reached, including those that have been gone
// for less than askable. Nothing else is called while its lock is held.
type addresses struct {
	mu    sync.Mutex
	known map[membership.NodeID]address
}

type address struct {
	member membership.Member
	lost   time.Time // when it vanished from the view; zero while it is in it
}

// update takes over the members of a view.
func (a *addresses) update(members []membership.Member, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.known == nil {
		a.known = map[membership.NodeID]address{}
	}
	for id, at := range a.known {
		if at.lost.IsZero() { // unless it is in this view too
			a.known[id] = address{at.member, now}
		}
	}
	for _, m := range members {
		a.known[m.ID] = address{member: m}
	}
}

// extend keeps the addresses of these members as if they had only just vanished.
func (a *addresses) extend(ids []membership.NodeID, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range ids {
		at := a.known[id]
		if !at.lost.IsZero() {
			a.known[id] = address{at.member, now}
		}
	}
}

// expire forgets the members that have been gone for longer than askable, and returns them.
func (a *addresses) expire(now time.Time) (expired []membership.Member) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, at := range a.known {
		if !at.lost.IsZero() && now.Sub(at.lost) > askable {
			expired = append(expired, at.member)
			delete(a.known, id)
		}
	}
	return expired
}

// find returns the latest run of a node that was heard of.
func (a *addresses) find(id membership.NodeID) (membership.Member, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	at, ok := a.known[id]
	return at.member, ok
}

func (a *addresses) members() []membership.Member {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := make([]membership.Member, 0, len(a.known))
	for _, at := range a.known {
		all = append(all, at.member)
	}
	return all
}

// present counts the members of the latest view.
func (a *addresses) present() (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, at := range a.known {
		if at.lost.IsZero() {
			n++
		}
	}
	return n
}

// Keep makes the pool remember for another minute where these members are, although SetMembers no longer lists them.
func (p *Pool) Keep(ids []membership.NodeID) { p.addresses.extend(ids, time.Now()) }

// Member returns a member as SetMembers last listed it, if the pool still remembers it.
func (p *Pool) Member(id membership.NodeID) (membership.Member, bool) { return p.addresses.find(id) }
