package forward

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A look asks the standby whether its replica of a counter denies a call. A round sends looks when half
// of its time has passed without an answer, or as soon as the owner cannot be asked. A look charges
// nothing, and only a denial is used, so the standby never decides beside the owner. The denial goes
// into usedUp, where on_failure: local finds it.

// takeoverTime is for how long after a change of the ring a look also goes to the owner. A new owner usually
// has the replica, but makes checks wait until it has taken the counters over.
const takeoverTime = 5 * time.Second

// looks are those of one round.
type looks struct {
	inbox   *batch.Inbox // not the round's, which must be empty when the owners have answered
	sent    []owner.Call // by their index in the inbox
	awaited int
	covered map[int]bool // the round's calls that need no further look
	failed  []int        // independent calls whose answers by on_failure wait for the looks
}

// halfway is when a round that still waits sends its looks.
func (r *round) halfway() int64 { return r.began + (r.deadline-r.began)/2 }

// lookIfSlow sends looks for all calls that are still open at the halfway point.
func (r *round) lookIfSlow() {
	if r.slow || r.now < r.halfway() {
		return
	}
	r.slow = true
	for k := range r.states {
		if !r.states[k].finished && !r.states[k].shown {
			r.look(k)
		}
	}
}

// lookAfterFailure sends a look for a call whose owner has failed. It includes the other calls for that
// owner, so that they do not wait for their looks one after another.
func (r *round) lookAfterFailure(failed int) {
	if r.looks != nil && r.looks.covered[failed] {
		return
	}
	for k := range r.states {
		s := &r.states[k]
		if k == failed || s.node == r.states[failed].node && !s.finished && !s.shown {
			r.look(k)
		}
	}
}

// look sends the looks for one call, if they can make a difference.
func (r *round) look(k int) {
	if r.looks == nil {
		r.looks = &looks{inbox: batch.NewInbox(), covered: map[int]bool{}}
	}
	if r.looks.covered[k] {
		return
	}
	r.looks.covered[k] = true
	c := &r.calls[k]
	t := r.router.routes.Load()
	if r.now >= r.deadline || len(t.peers) == 0 || !wantsLook(c) || r.router.fallback.knownToDeny(r.now, c, new(limit.Verdict)) {
		return
	}
	r.sendLook(c, t, t.ring.Standby(c.Partition))
	if r.now-t.changed < int64(takeoverTime) {
		r.sendLook(c, t, t.ring.Owner(c.Partition))
	}
}

// wantsLook reports whether a denial by a replica would change the answer of on_failure.
func wantsLook(c *owner.Call) bool {
	checks := c.Mode == limit.Take || c.Mode == limit.Peek
	replicated := c.Rule.Slack() >= 0 && c.Rule.Algorithm != limit.Concurrency
	return checks && replicated && c.Rule.OnFailure == limit.FailLocal && c.Hold.Kind != limit.Resumed
}

func (r *round) sendLook(c *owner.Call, t *routes, to int) {
	if to == none || t.peers[to] == nil { // this node has consulted its own replica already
		return
	}
	look := owner.Call{ID: c.ID, Partition: c.Partition, Look: true}
	look.Charge = limit.Charge{Counter: c.Counter, Rule: c.Rule, Cost: c.Least(), Mode: limit.Peek, Window: c.Window}
	l := r.looks
	index := len(l.sent)
	l.sent = append(l.sent, look)
	l.awaited++
	t.peers[to].Ask(l.sent[index:], true, r.deadline, l.inbox, index)
}

// putOff reports whether the answer to an independent call has to wait for looks. answerPutOff gives it
// when the other calls are finished, so that it does not hold them up.
func (r *round) putOff(k int) bool {
	if r.results[k].Err == nil || r.looks == nil || r.looks.awaited == 0 {
		return false
	}
	r.looks.failed = append(r.looks.failed, k)
	return true
}

func (r *round) answerPutOff() {
	if r.looks == nil {
		return
	}
	for _, k := range r.looks.failed {
		r.tell(k)
	}
}

// awaitLooks waits for the answers to all looks, which come by the deadline, and remembers the denials.
func (r *round) awaitLooks() {
	l := r.looks
	for l != nil && l.awaited > 0 && r.cancelled() == nil {
		select {
		case <-l.inbox.Rung():
		case <-r.cancellation():
		}
		now := r.router.cfg.Now()
		for _, answer := range l.inbox.Take(nil) {
			l.awaited--
			if answer.Err == nil {
				r.router.usedUp.add(r.began, now, &l.sent[answer.Index], &answer.Verdict)
			}
		}
	}
}

// cancellation is closed when the caller gives up. It is nil once the caller's deadline has passed:
// the answers to looks may be there by then, and the missing answers follow at once.
func (r *round) cancellation() <-chan struct{} {
	if r.ctx.Err() != nil && r.cancelled() == nil {
		return nil
	}
	return r.ctx.Done()
}
