package forward

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// maxLinger is how long a check may go on after its caller has given up, unless the check was queued.
const maxLinger = 250 * time.Millisecond

// wait goes on when answers have come, or at the time given. Other nodes' answers come by
// the deadline in any case; those of this node may not.
func (r *dispatch) wait(until int64) {
	if until <= r.now || r.open == 0 {
		return
	}
	if r.late > 0 {
		until = min(until, r.deadline)
	}
	if r.late > 0 && !r.slow { // for other nodes' calls, the inbox is rung at that time
		until = min(until, r.halfway())
	}
	defer r.lookIfSlow()
	if until == never && (len(r.calls) == 1 && r.waitsForAnswers() || r.ctx.Done() == nil) {
		<-r.inbox.Rung()
		r.receive()
		return
	}
	alarm := r.alarm(until)
	select {
	case <-r.inbox.Rung():
		r.receive()
	case <-alarm:
		if r.receive(); r.late > 0 && r.now >= r.deadline {
			r.giveUp(context.DeadlineExceeded)
		}
	case <-r.ctx.Done():
		r.giveUp(r.ctx.Err())
	}
	if alarm != nil {
		r.timer.Stop()
	}
}

// waitsForAnswers reports whether a dispatch with one call waits only for the answer, and not also for its caller to give
// up. Watching the caller takes a sixth of a check's CPU time, so it is done only if the deadline is far away.
func (r *dispatch) waitsForAnswers() bool {
	wait := time.Duration(r.deadline - r.began) // longer than Config.Deadline after a pause or under overload
	wait = max(wait, r.router.cfg.Deadline)
	if wait <= maxLinger {
		return true
	}
	// An overloaded node has no CPU time to spare, and the caller of a queued check is in another process.
	if wait <= admission.MaxExtendedWait && admission.ExtendedWait(r.ctx) > 0 {
		return true
	}
	return r.ctx.Done() == nil
}

// cancelled is context.Canceled when the caller has given up. A deadline that has passed is a
// failure like another.
func (r *dispatch) cancelled() error {
	if r.ctx.Err() == context.Canceled {
		return context.Canceled
	}
	return nil
}

// alarm goes off at that time.
func (r *dispatch) alarm(at int64) <-chan time.Time {
	if at == never {
		return nil
	}
	in := time.Duration(at - r.router.cfg.Now())
	if r.timer == nil {
		r.timer = time.NewTimer(in)
	} else {
		r.timer.Reset(in)
	}
	return r.timer.C
}

// receive takes the answers that have come.
func (r *dispatch) receive() {
	now := r.router.cfg.Now()
	arrived := r.inbox.Take(r.arrived)
	for i := range arrived {
		r.now = cmp.Or(arrived[i].At, now) // a slow owner must not make the others look slow
		r.take(arrived[i].Index, &arrived[i].Answer)
	}
	r.now = now
	clear(arrived)
	r.arrived = arrived[:0]
}

// ownAnswers receives this node's delayed answers.
type ownAnswers struct{ owner.Inbox }

func (r *dispatch) ownAnswers() owner.ChargeListener { return ownAnswers{owner.Inbox{Inbox: r.inbox}} }

// errCharged marks an entry of the inbox that is not the answer yet.
var errCharged = errors.New("the call is counted, and its answer follows")

// Charged notes that a call was counted after it had waited for its partition. If the answer then misses the
// deadline, the call must not be reported. The dispatch need not wake up, because it reads its inbox before it gives up.
func (a ownAnswers) Charged(frame uint64, i int) {
	a.Put(int(frame)+i, &batch.Answer{Err: errCharged})
}

// take gives a call its answer.
func (r *dispatch) take(k int, a *batch.Answer) {
	s, result := &r.states[k], &r.results[k]
	if errors.Is(a.Err, errCharged) {
		result.Taken = true
		return
	}
	s.awaited = false
	r.awaited--
	if s.here {
		r.late--
	}
	result.Verdict, result.Err = a.Verdict, a.Err // what this node has taken it knows already
	switch {
	case a.Err == nil:
	case r.cancelled() != nil:
		result.Err = context.Canceled
	case a.Err == ErrUnknownRule && s.rules:
		result.Err = ErrRejected // it would not learn it
	}
	first := k
	for r.calls[first].Joined {
		first--
	}
	r.settle(first, owner.GroupEnd(r.calls, first))
}

// giveUp ends the dispatch. What was put off here, and is not counted yet, never will be.
// Answers may still come, and so the next dispatch needs another inbox.
func (r *dispatch) giveUp(why error) {
	if why == context.DeadlineExceeded {
		r.awaitOtherNodes()
	}
	for k := range r.states {
		if s := &r.states[k]; s.awaited && s.here {
			r.router.cfg.Local.Cancel(r.calls[k].Partition, r.ownAnswers())
		}
	}
	r.receive()
	for k := range r.states {
		if r.states[k].awaited {
			r.take(k, &batch.Answer{Err: why})
		}
	}
	for _, k := range r.due {
		r.results[k] = owner.Result{Err: why}
		r.finish(k, k+1)
	}
	r.due = r.due[:0]
	r.inbox = batch.NewInbox()
}

// awaitOtherNodes takes the answers of other nodes, which come at once when the deadline has passed. Their errors
// say whether a call may still be counted.
func (r *dispatch) awaitOtherNodes() {
	for r.receive(); r.awaited > r.late; r.receive() {
		<-r.inbox.Rung()
	}
}

// settleAll goes on with calls that were handed over together.
func (r *dispatch) settleAll(from, end int) {
	for next := 0; from < end; from = next {
		next = owner.GroupEnd(r.calls[:end], from)
		r.settle(from, next)
	}
}

// settle goes on with calls that are joined, or with one, when all answers are there.
func (r *dispatch) settle(from, end int) {
	for k := from; k < end; k++ {
		if r.states[k].awaited {
			return
		}
	}
	if err := r.results[from].Err; err == nil || !r.search(from, end, err) {
		r.finish(from, end)
	}
}

// finish ends the way of calls: each has an owner's verdict, or an error that says why
// there is none.
func (r *dispatch) finish(from, end int) {
	r.open -= end - from
	r.overruleByCarried(from)
	r.conclude(from, end)
	for k := from; k < end; k++ {
		r.states[k].finished = true
		if leavesCounterUnknown(r.results[k].Err) {
			r.lookAfterFailure(k)
		}
	}
	s := &r.states[from]
	if r.results[from].Err == nil {
		r.heard(s)
	}
	for k := from; k < end; k++ {
		if result := &r.results[k]; result.Err == nil {
			r.router.note(r.began, &r.calls[k], &result.Verdict, s.node, s.here)
		}
		if r.answer != nil && !r.putOff(k) {
			r.tell(k)
		}
	}
}

// tell gives the caller the answer to an independent call.
func (r *dispatch) tell(k int) {
	v, err := r.verdict(k)
	r.answer(r.states[k].index, v, err)
}

// conclude says what an owner has taken: nothing if one of the calls was refused. While the
// answer to one is missing nobody knows, but for this node of its own: what might never
// have been taken must not be given back.
func (r *dispatch) conclude(from, end int) {
	calls, results := r.calls[from:end], r.results[from:end]
	refused := owner.Refused(calls, results)
	r.refused = r.refused || refused && r.joined
	for i := range results {
		if results[i].Err != nil {
			return
		}
	}
	for i := range results {
		results[i].Taken = !refused && results[i].Verdict.Allowed && calls[i].Mode == algorithm.Take
	}
}

// heard notes that an owner has decided.
func (r *dispatch) heard(s *state) {
	took := time.Duration(r.now - r.began)
	r.router.outage.answered(r.began)
	switch {
	case !s.here:
		r.router.cfg.Observer.Forwarded(took)
	case s.waited:
		r.router.cfg.Observer.Waited(took)
	}
}

// verdict answers a call by itself: with its owner's verdict, or on_failure's.
func (r *dispatch) verdict(k int) (*limit.Verdict, error) {
	c, result := &r.calls[k], &r.results[k]
	kind, err := c.Kind(), result.Err
	switch {
	case err == nil:
	case errors.Is(err, context.Canceled), kind == owner.KindSettle, kind.IsReport(): // nobody waits for an answer
		return nil, err
	case kind == owner.KindRefund, kind == owner.KindReset:
		r.noteFailure(k)
		return nil, err
	default:
		r.decideTogether(k, k+1)
	}
	result.Verdict.Rule = c.Rule.Public()
	return &result.Verdict, nil
}
