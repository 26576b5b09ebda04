package forward

import (
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Settle hands a Settle or a Refund to the owner by the ring, and does not wait: so it is before any Take that follows. It reports
// whether that has acknowledged it. If not, the answer may come into answers, at the hold's serial. To repeat it is
// the caller's affair, by DecideEach. With fallback, on_failure: local has admitted the hold, and is told as well.
func (r *Router) Settle(c owner.Call, fallback bool, answers *batch.Inbox) (acknowledged bool) {
	q, now, t := r.newDispatch(), r.cfg.Now(), r.routes.Load()
	q.router = r
	defer q.release()
	q.grow(1)
	q.open, q.calls[0] = 0, c
	call := &q.calls[0]
	to := r.ownerOf(t, call)
	deadline := now + int64(r.cfg.Deadline)
	switch {
	case to == none:
	case to == t.self:
		r.cfg.Local.DecideFrame(now, deadline, q.calls, q.results, owner.Inbox{Inbox: answers}, c.Hold.Serial)
		acknowledged = q.results[0].Err == nil
	case t.peers[to] != nil:
		r.forgetInUse(now, call)
		t.peers[to].Ask(q.calls, false, deadline, answers, int(c.Hold.Serial))
	}
	r.decider.Settle(now, call, fallback)
	return acknowledged
}

// forgetInUse has the next request ask the owner, if this node believes that all is in use.
func (r *Router) forgetInUse(now int64, c *owner.Call) {
	if d := r.denied.Get(now, c); d != nil && d.reason == limit.InUse {
		r.forget(c.ID)
	}
}
