package forward

import (
	"errors"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/localonly"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A look asks a node whether its copy of a counter allows a call, for on_failure: local. If so, the node adds the cost
// to the tally beside its copy. A round sends looks when half of its time has passed without an answer, or as soon as
// the owner cannot be asked. DESIGN.md has an example.

// looks are those of one round.
type looks struct {
	deadline  int64
	inbox     *batch.Inbox // not the round's, which must be empty when the owners have answered
	sent      []*probe     // by their index in the inbox
	awaited   int
	inquiries map[int]*inquiry // by the round's call; nil for a call that needs no looks
	failed    []int            // independent calls whose answers by on_failure wait for the looks
}

// covers reports whether the k-th call needs no further looks. l may be nil.
func (l *looks) covers(k int) bool {
	if l == nil {
		return false
	}
	_, covered := l.inquiries[k]
	return covered
}

// inquiry returns the looks for the k-th call, or nil if there are none.
func (r *round) inquiry(k int) *inquiry {
	if r.looks == nil {
		return nil
	}
	return r.looks.inquiries[k]
}

// halfway is when a round that still waits sends its looks.
func (r *round) halfway() int64 { return r.began + (r.deadline-r.began)/2 }

// lookDeadline returns by when the round's looks have to be answered. If this node was itself stalled and sends them
// late, they still get half of a deadline, as far as the caller waits. Otherwise the node's share would decide,
// although the owner's answer is probably just waiting to be read.
func (r *round) lookDeadline() int64 {
	half := int64(r.router.cfg.Deadline) / 2
	if r.now < r.halfway()+half/2 {
		return r.deadline
	}
	deadline := r.now + half
	if d, ok := r.ctx.Deadline(); ok {
		deadline = min(deadline, r.now+int64(time.Until(d)))
	}
	return max(r.deadline, deadline)
}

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
	if r.looks.covers(failed) {
		return
	}
	if errors.Is(r.results[failed].Err, errUnowned) { // the node may well decide its other partitions
		r.look(failed)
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
	if r.looks.covers(k) {
		return
	}
	if r.looks == nil {
		r.looks = &looks{deadline: r.lookDeadline(), inbox: batch.NewInbox(), inquiries: map[int]*inquiry{}}
	}
	c := &r.calls[k]
	if !wantsLook(c) || localonly.Is(r.ctx) {
		r.looks.inquiries[k] = nil
		return
	}
	q := newInquiry(c, r.now)
	r.looks.inquiries[k] = q
	t := r.router.routes.Load()
	var denial limit.Verdict
	switch {
	case k < len(r.results) && r.results[k].Taken: // this node has counted the call
		r.lookHere(q, t, owner.TallyPeek)
	case r.router.fallback.knownToDeny(r.now, c, &denial):
		q.opinion.Add(&denial, false)
	case r.isLateFromOverload(k, t) && r.router.fallback.shareAllows(r.now, c, r.router.sharers()):
		r.lookForDenial(q, t)
	default:
		r.lookHere(q, t, q.look.Step)
		if !q.opinion.Denies() && r.now < r.looks.deadline && len(t.peers) > 0 {
			r.lookAtPeers(k, q, t)
		}
	}
}

// hasCopies reports whether on_failure decides a rule's checks from copies of its counters.
func hasCopies(rule *limit.Rule) bool { return rule.OnFailure == limit.FailLocal && rule.Slack() >= 0 }

// wantsLook reports whether a copy could change the answer of on_failure.
func wantsLook(c *owner.Call) bool {
	checks := c.Mode == limit.Take || c.Mode == limit.Peek
	return checks && hasCopies(c.Rule) && c.Hold.Kind != limit.Resumed
}

func (r *round) lookHere(q *inquiry, t *routes, step owner.TallyStep) {
	table := r.router.cfg.Copies
	if table == nil || t.ring == nil {
		return
	}
	p, look := q.newProbe(copyNode{node: t.id}, step)
	var v limit.Verdict
	err := table.Decide(r.now, &look, &v)
	p.take(&v, err)
}

func (r *round) lookAtPeers(k int, q *inquiry, t *routes) {
	awaited := k >= len(r.states) || r.states[k].awaited // askOwner keeps no state
	var err error
	if !awaited {
		err = r.results[k].Err
	}
	delayed := errors.Is(err, errUnowned) || t.redirects.recent(q.look.Partition, r.now)
	nodes := t.history.Nodes(q.look.Partition, r.now, delayed)
	for _, i := range nodes {
		r.sendLook(q, t.copyNode(i), q.look.Step)
	}
	ownerIndex := t.ring.Owner(q.look.Partition)
	switch {
	case slices.Contains(nodes, ownerIndex):
	case awaited:
		// The owner may count the call itself. If it is only waiting for its replica, its answer to the look
		// brings along the news that the call is counted.
		r.sendLook(q, t.copyNode(ownerIndex), owner.TallyPeek)
	case err == nil || uncounted(err): // the owner does not decide, but may have a copy
		r.sendLook(q, t.copyNode(ownerIndex), q.look.Step)
	}
}

func (r *round) sendLook(q *inquiry, to copyNode, step owner.TallyStep) {
	if to.peer == nil { // this node has consulted its own copy already
		return
	}
	l := r.looks
	p, look := q.newProbe(to, step)
	l.sent = append(l.sent, p)
	l.awaited++
	to.peer.Ask([]owner.Call{look}, true, l.deadline, l.inbox, len(l.sent)-1)
}

// concludeLooks is called when all calls of the round have been answered.
func (r *round) concludeLooks() {
	router := r.router
	for _, q := range r.looks.inquiries {
		if q != nil && q.limitsShare() {
			router.fallback.limitShare(r.now, &q.look, q.opinion.Verdict.Remaining, router.sharers())
		}
	}
	router.corrections.conclude(r.looks)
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
			p := l.sent[answer.Index]
			copyDenies := p.take(&answer.Verdict, answer.Err)
			if copyDenies {
				r.router.usedUp.add(r.began, now, &p.inquiry.look, &answer.Verdict)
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
