package owner

import (
	"cmp"
	"math"
	"slices"
	"time"
	"unsafe"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// claims are the claims on one counter, which need not exist.
type claims struct {
	inOrder []claim
	rule    *algorithm.Rule // of the latest claim

	units       int64 // of the claims that count, so that an ordinary check need not read them
	due         int64 // no claim expires or begins to count before this time
	closedUntil int64 // see handoffGrace
	bytes       int64 // that all of this counts toward the table's memory
}

// claim is a Claim as the owner keeps it. Its times are on the owner's clock.
type claim struct {
	waiter     uint64
	rank       int64
	cost       int64
	countsFrom int64 // until then, later calls need not leave room for it
	expires    int64
	waker      Waker
	isAsleep   bool // it was denied, and has not been woken since
}

// What claims take on the heap.
const (
	claimBytes  = int64(unsafe.Sizeof(claim{}))
	claimsBytes = 384 // a counter's claims without the list and the rule, and their entry in the partition's map
)

func newClaim(now int64, c *Call) claim {
	return claim{
		waiter:     c.Claim.Waiter,
		rank:       c.Claim.Rank,
		cost:       c.Cost,
		countsFrom: now + int64(min(c.Claim.ReadyIn, limit.MaxWindow)-c.Rule.Lead(c.Cost)),
		expires:    now + int64(min(c.Claim.Lasts, ClaimLife)),
		waker:      c.Claim.Waker,
	}
}

func (k claim) compare(other claim) int {
	return cmp.Or(cmp.Compare(k.rank, other.rank), cmp.Compare(k.waiter, other.waiter))
}

// addTo returns a sum of claimed units with those of this claim, if it counts.
func (k *claim) addTo(units, now int64) int64 {
	if now < k.countsFrom {
		return units
	}
	return min(units+k.cost, math.MaxInt64/4)
}

func (k *claim) wake() {
	k.isAsleep = false
	if k.waker != nil {
		k.waker.Wake(k.waiter)
	}
}

// isFullBefore reports whether the list, which may be nil, is full of earlier claims. A flood of later waiters then
// costs no more than ordinary checks, because none of them reads the list.
func (cs *claims) isFullBefore(now int64, later *Claim) bool {
	if cs == nil || len(cs.inOrder) < MaxClaims || now >= cs.due {
		return false
	}
	last := cs.inOrder[len(cs.inOrder)-1]
	return last.compare(claim{waiter: later.Waiter, rank: later.Rank}) < 0
}

// find returns the index of a waiter's claim, or -1.
func (cs *claims) find(waiter uint64) int {
	for i := range cs.inOrder {
		if cs.inOrder[i].waiter == waiter {
			return i
		}
	}
	return -1
}

func (cs *claims) remove(waiter uint64) {
	i := cs.find(waiter)
	if i >= 0 {
		cs.inOrder = slices.Delete(cs.inOrder, i, i+1)
	}
}

// unitsOf returns the units that the first n claims count for.
func (cs *claims) unitsOf(n int, now int64) (units int64) {
	for i := range n {
		units = cs.inOrder[i].addTo(units, now)
	}
	return units
}

// expire removes the claims that have expired.
func (cs *claims) expire(now int64) {
	if now >= cs.due {
		cs.inOrder = slices.DeleteFunc(cs.inOrder, func(k claim) bool { return now >= k.expires })
	}
}

// openClaims returns the claims on a call's counter, and makes an empty list if there are none. Call reviewClaims next.
func (p *partition) openClaims(c *Call) *claims {
	cs := p.claims.m[c.ID]
	if cs == nil {
		cs = new(claims)
		p.claims.set(c.ID, cs)
	}
	cs.rule = c.Rule
	return cs
}

// enterClaim adds a claim, or replaces the same waiter's claim, and returns how many claims are ahead of it. Without
// room, it takes the place of the last claim, so that a flood of later waiters cannot keep an early one out.
func (t *Table) enterClaim(cs *claims, k claim) (index int) {
	had := cs.find(k.waiter)
	if had >= 0 && cs.inOrder[had].rank == k.rank {
		cs.inOrder[had] = k
		return had
	}
	cs.remove(k.waiter)
	index, _ = slices.BinarySearchFunc(cs.inOrder, k, claim.compare)
	if had < 0 && !t.hasRoomForClaim(cs) {
		last := len(cs.inOrder) - 1
		if index > last {
			return index
		}
		cs.inOrder[last].wake()
		cs.inOrder = cs.inOrder[:last]
	}
	cs.inOrder = slices.Insert(cs.inOrder, index, k)
	return index
}

// hasRoomForClaim reports whether a counter may have another claim. All claims together get at most half of the room
// for holds, so that waiters cannot keep requests from holding. As with holds, a long list leaves room for short ones.
func (t *Table) hasRoomForClaim(cs *claims) bool {
	n := int64(len(cs.inOrder))
	needed := claimsBytes + bytesOfRule(cs.rule) + 4*(n+1)*claimBytes
	return n < MaxClaims && t.claimBytes.Load()+needed <= t.memory.freeForHolds()
}

// reviewClaims follows every change of a counter's claims or of its room. It updates the sum, and wakes the waiters
// that now fit. It drops a list that is empty.
func (t *Table) reviewClaims(p *partition, now int64, id ID, cs *claims) {
	cs.expire(now)
	cs.units = 0
	cs.due = math.MaxInt64
	if len(cs.inOrder) == 0 {
		t.closeClaims(p, id, cs)
		return
	}
	room := t.peekRoom(p, now, id, cs.rule, 1)
	for i := range cs.inOrder {
		k := &cs.inOrder[i]
		if k.isAsleep && now >= cs.closedUntil && cs.rule.FitsBehind(&room, k.cost, cs.units) {
			k.wake()
		}
		cs.units = k.addTo(cs.units, now)
		cs.due = min(cs.due, k.expires)
		if now < k.countsFrom {
			cs.due = min(cs.due, k.countsFrom)
		}
	}
	if len(cs.inOrder) < cap(cs.inOrder)/4 {
		cs.inOrder = slices.Clone(cs.inOrder)
	}
	t.countClaims(cs, claimsBytes+bytesOfRule(cs.rule)+int64(cap(cs.inOrder))*claimBytes)
}

// countClaims sets how much memory a counter's claims count for.
func (t *Table) countClaims(cs *claims, bytes int64) {
	if bytes == cs.bytes {
		return
	}
	t.CountHoldBytes(bytes - cs.bytes)
	t.claimBytes.Add(bytes - cs.bytes)
	cs.bytes = bytes
}

func (t *Table) closeClaims(p *partition, id ID, cs *claims) {
	t.countClaims(cs, 0)
	p.claims.delete(id)
	if len(p.claims.m) == 0 {
		p.claims.clear()
	}
}

// tendClaims ends the claims that have expired, and notices room that no call has freed, as when a hold fades.
func (t *Table) tendClaims(p *partition, now int64) {
	for id, cs := range p.claims.m {
		t.reviewClaims(p, now, id, cs)
	}
}

// dropClaims forgets all claims of a partition, and wakes their waiters, who then claim at the next owner.
func (t *Table) dropClaims(p *partition) {
	for id, cs := range p.claims.m {
		for i := range cs.inOrder {
			cs.inOrder[i].wake()
		}
		t.closeClaims(p, id, cs)
	}
}

// handoffGrace is how long a new owner serves nobody on a counter that had waiters, so that they can all claim again.
// Otherwise the first to return would take the quota that an earlier waiter has saved up.
const handoffGrace = 300 * time.Millisecond

// moveClaims prepares the claims of a partition for a change of its phase.
func (t *Table) moveClaims(p *partition, to Phase) {
	switch {
	case to != Holding:
		t.dropClaims(p)
	case p.phase != Holding && p.phase != None:
		p.acquiredAt = t.now()
	}
}
