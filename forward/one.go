package forward

import (
	"cmp"
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Decide answers a call into v: the owner's verdict, or on_failure's. The caller
// fills in the call's Charge and LocalOnly; the rest of the call is Decide's to change.
//
// The error of a Take or a Peek is context.Canceled, and nothing else: a
// deadline that passes is a failure like another. If the caller gives up while another node
// is asked, Decide returns when that node answers, or at the end of a short deadline. A
// Refund that cannot be delivered is lost, and a *limit.RefundError says why; to make up a
// verdict would hide that.
//
// What this node decides at once, as it does most of its own calls, needs no dispatch.
func (r *Router) Decide(ctx context.Context, c *owner.Call, v *limit.Verdict) error {
	now, t := r.cfg.Now(), r.routes.Load()
	to := r.locate(now, t, c, v)
	if to == answered {
		return nil
	}
	var late *batch.Inbox
	err := owner.ErrNotHolder
	if to != none && to == t.self {
		if late, err = r.cfg.Local.Decide(now, c, v); late == nil && err == nil {
			r.outage.answered(now)
			r.noteOwn(now, c, v)
			v.Rule = c.Rule.Public()
			return nil
		}
	}
	q := r.newDispatch()
	defer q.release()
	q.begin(ctx, r, now, t, c.LocalOnly)
	if late != nil {
		q.inbox, err = late, owner.ErrLater
	}
	if to >= 0 && to != t.self && c.Mode != algorithm.Refund && q.waitsForAnswers() {
		if err = q.askOwner(c, to, v); err == nil {
			return nil
		}
	}
	return q.goOn(c, to, v, err)
}

// askOwner asks the owner of a call, and waits for nothing but the answer. That is the way
// of nearly all calls of other nodes: a dispatch touches three times the memory, which other
// goroutines have pushed out of the processor's cache when the answer comes.
func (r *dispatch) askOwner(c *owner.Call, to int, v *limit.Verdict) error {
	peer := r.routes.peers[to]
	if peer == nil || r.cancelled() != nil || r.now >= r.deadline {
		return owner.ErrNotHolder
	}
	identify(c)
	r.calls = append(r.calls, *c)
	peer.Ask(r.calls, false, r.deadline, r.inbox, 0)
	var err error
	for arrived := false; !arrived; {
		<-r.inbox.Rung() // also halfway to the deadline, and perhaps for an earlier caller
		arrived, err = r.takeOnly(v)
	}
	if err != nil {
		return cmp.Or(r.cancelled(), err)
	}
	v.Rule = c.Rule.Public()
	r.router.outage.answered(r.began)
	r.router.cfg.Observer.Forwarded(time.Duration(r.now - r.began))
	r.router.note(r.began, c, v, r.routes.ring.Nodes()[to], false)
	return nil
}

// takeOnly writes the verdict of the only call into v, if the answer has arrived.
func (r *dispatch) takeOnly(v *limit.Verdict) (arrived bool, err error) {
	arrived, err = r.inbox.TakeOne(v)
	r.now = r.router.cfg.Now()
	if !arrived && r.now >= r.halfway() {
		r.look(0)
	}
	return arrived, err
}

// goOn has the only call of a dispatch decided. err is what its owner has answered already; with
// owner.ErrNotHolder the owner is still to be asked.
func (r *dispatch) goOn(c *owner.Call, to int, v *limit.Verdict, err error) error {
	r.grow(1)
	r.assign(0, c, to)
	if err == owner.ErrNotHolder {
		r.send(0, 1)
	} else {
		r.results[0].Err = err
		r.results[0].Taken = err == owner.ErrLater // see Local.Decide
		r.decidedHere(0, 1)
	}
	r.run()
	refund := c.Mode == algorithm.Refund
	if refund {
		r.router.forget(c.ID) // after an error too: it may have been given back
	}
	verdict, err := r.verdict(0)
	switch {
	case err == nil:
		*v = *verdict
	case refund:
		*v, err = limit.Verdict{}, &limit.RefundError{Of: 1, Err: err}
	}
	return err
}
