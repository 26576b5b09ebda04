package forward

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// A dispatch sends looks when half of its time has passed without an answer, or as soon as the owner cannot be asked.
// Package fallback says what a look is, and which nodes get one. DESIGN.md has an example.

// looks are those of one dispatch.
type looks struct {
	deadline  int64
	inbox     *batch.Inbox      // not the dispatch's, which must be empty when the owners have answered
	sent      []*fallback.Probe // by their index in the inbox
	awaited   int
	inquiries map[int]*fallback.Inquiry // by the dispatch's call; nil for a call that needs no looks
	failed    []int                     // independent calls whose answers by on_failure wait for the looks
}

// receive takes the answers that have come.
func (l *looks) receive() {
	for _, answer := range l.inbox.Take(nil) {
		l.awaited--
		l.sent[answer.Index].Answer(&answer.Verdict, answer.Err)
	}
}

// identify gives a call the id by which a copy of its counter can tell that the owner has counted the call.
func identify(c *owner.Call) {
	if c.Check == 0 && fallback.NeedsCheckID(c) {
		c.Check = owner.NewCheckID(rand.Uint32())
	}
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
func (r *dispatch) inquiry(k int) *fallback.Inquiry {
	if r.looks == nil {
		return nil
	}
	return r.looks.inquiries[k]
}

// halfway is when a dispatch that still waits sends its looks.
func (r *dispatch) halfway() int64 { return r.began + (r.deadline-r.began)/2 }

// lookDeadline returns by when the dispatch's looks have to be answered. If this node was itself stalled and sends them
// late, they still get half of a deadline, as far as the caller waits. Otherwise the node's share would decide,
// although the owner's answer is probably just waiting to be read.
func (r *dispatch) lookDeadline() int64 {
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
func (r *dispatch) lookIfSlow() {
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
func (r *dispatch) lookAfterFailure(failed int) {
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
func (r *dispatch) look(k int) {
	if r.looks.covers(k) {
		return
	}
	if r.looks == nil {
		r.looks = &looks{deadline: r.lookDeadline(), inbox: batch.NewInbox(), inquiries: map[int]*fallback.Inquiry{}}
	}
	l := r.looks
	if r.calls[k].LocalOnly {
		l.inquiries[k] = nil
		return
	}
	t := r.router.routes.Load()
	peerOf := t.peerOf
	var receivers []membership.NodeID
	if whole := r.router.whole.Load(); whole != nil && len(t.peers) == 0 {
		receivers = whole.nodesWithCopies(r.calls[k].Partition, r.now)
		peerOf = whole.peer
	}
	identify(&r.calls[k])
	q, probes := r.router.decider.Inquire(r.now, &r.calls[k], fallback.Delay{
		Owner:        r.ownerState(k),
		MayAsk:       r.now < l.deadline,
		FromOverload: func() bool { return r.isLateFromOverload(k, t) },
		Receivers:    receivers,
	})
	l.inquiries[k] = q
	for _, p := range probes {
		l.send(p, peerOf(p.Node))
	}
}

func (r *dispatch) ownerState(k int) fallback.OwnerState {
	if k >= len(r.states) { // askOwner keeps no state
		return fallback.Awaited
	}
	switch result := &r.results[k]; {
	case result.Taken:
		return fallback.CountedHere
	case r.states[k].awaited:
		return fallback.Awaited
	case errors.Is(result.Err, errUnowned):
		return fallback.Unowned
	case result.Err == nil || uncounted(result.Err):
		return fallback.Uncounted
	}
	return fallback.Unreachable
}

func (l *looks) send(p *fallback.Probe, to Peer) {
	if to == nil {
		p.Answer(nil, ErrAbsent)
		return
	}
	l.sent = append(l.sent, p)
	l.awaited++
	to.Ask([]owner.Call{p.Look()}, true, l.deadline, l.inbox, len(l.sent)-1)
}

// putOff reports whether the answer to an independent call has to wait for looks. answerPutOff gives it
// when the other calls are finished, so that it does not hold them up.
func (r *dispatch) putOff(k int) bool {
	if r.results[k].Err == nil || r.looks == nil || r.looks.awaited == 0 {
		return false
	}
	r.looks.failed = append(r.looks.failed, k)
	return true
}

func (r *dispatch) answerPutOff() {
	if r.looks == nil {
		return
	}
	for _, k := range r.looks.failed {
		r.tell(k)
	}
}

// awaitLooks waits for the answers to all looks, which come by the deadline.
func (r *dispatch) awaitLooks() {
	l := r.looks
	for l != nil && l.awaited > 0 && r.cancelled() == nil {
		select {
		case <-l.inbox.Rung():
		case <-r.cancellation():
		}
		l.receive()
	}
}

// cancellation is closed when the caller gives up. It is nil once the caller's deadline has passed:
// the answers to looks may be there by then, and the missing answers follow at once.
func (r *dispatch) cancellation() <-chan struct{} {
	if r.ctx.Err() != nil && r.cancelled() == nil {
		return nil
	}
	return r.ctx.Done()
}
