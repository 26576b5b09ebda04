package sim

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/membership"
)

// The network loses messages at random, so no fixed time frees a slot with every seed. The design's bounds grow by a
// round for each report that misses the owner. The oracle therefore counts those reports, and subtracts their rounds.

const (
	watchSlots = 50 * ms
	// reportRound is the longest time between two reports of a holder.
	reportRound = time.Second + hold.TendEvery

	// These are as in internal/hold.
	goneAfter  = 300 * time.Millisecond
	deafAfter  = 5 * time.Second
	beatsCount = 4 * time.Second
)

// idleSlot is what the oracle knows of a slot that is taken although nobody uses it.
type idleSlot struct {
	since, seen int64
	owner       *node
	missed      int           // reports that could not free the slot
	repeated    time.Duration // how long earlier owners may have waited for a silent holder
}

// watch looks for slots that are taken where requests are decided, and that nobody uses.
func (o *holding) watch() {
	for _, n := range o.w.nodes {
		for _, k := range o.counters {
			if k.slots() && n.decides(k.partition) {
				for _, h := range n.table.HoldsOf(k.partition, n.clock(), k.id) {
					o.taken(n, o.requests[holdID{h.Requester, h.Serial}])
				}
			}
		}
	}
}

func (o *holding) taken(owner *node, r *request) {
	switch {
	case r.by.died != 0:
		o.orphaned(owner, r, r.by.died)
	case r.by.n.paused:
		o.orphaned(owner, r, o.paused[r.by.n])
	case r.ended != 0:
		// A link failure has its own bound, which begins when the link fails.
		idle := o.unusedFor(owner, r, max(r.ended, o.parted))
		o.Idle = max(o.Idle, idle-time.Duration(r.idle.missed)*reportRound)
	}
}

func (o *holding) orphaned(owner *node, r *request, since int64) {
	worst := &o.Orphaned
	if !owner.holder.reported[r.by] {
		worst = &o.Unreported
	}
	unused := o.unusedFor(owner, r, since)
	*worst = max(*worst, unused-r.idle.repeated)
}

// waitForSilence returns how long an owner waits for a holder that is gone.
func waitForSilence(owner *node, by *holder) time.Duration {
	if owner.holder.reported[by] {
		return goneAfter + hold.TendEvery
	}
	return deafAfter + hold.TendEvery
}

// unusedFor notes that a slot is still taken, and returns for how long it has been taken without a break or a use.
func (o *holding) unusedFor(owner *node, r *request, unusedSince int64) time.Duration {
	now := o.w.now
	if now-r.idle.seen > 2*watchSlots { // it was free in between, or nobody decided
		r.idle = idleSlot{since: now - watchSlots, owner: owner}
		o.idle[r] = true
	}
	if r.idle.owner != owner { // a report may have come during the handoff, and the new owner begins its own wait
		r.idle.missed++
		r.idle.repeated += waitForSilence(r.idle.owner, r.by)
		r.idle.owner = owner
	}
	r.idle.seen = now
	return time.Duration(now - max(unusedSince, r.idle.since))
}

// misses notes that a report does not get through, although the holder can reach the owner.
func (o *holding) misses(by *holder, owner *node) {
	if !o.w.touch(by.n, owner) {
		return
	}
	for r := range o.idle {
		if r.by == by && r.idle.owner == owner {
			r.idle.missed++
		}
	}
}

// skips notes that a report misses the nodes that the holder's gossip does not show.
func (o *holding) skips(by *holder, living membership.View) {
	for _, n := range o.w.nodes {
		if _, shown := living.Find(n.id); !shown {
			o.misses(by, n)
		}
	}
}
