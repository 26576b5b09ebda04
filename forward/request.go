package forward

import (
	"context"
	"errors"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// DecideAll answers the calls of one request, which are of one mode, into verdicts
// of the same length. Takes are charged all or none: if one is refused whose rule
// is no shadow, nothing is taken for the others, or it is given back, and each
// verdict says what it would be by itself. Peeks and Refunds are many of Decide.
//
// What one owner has to decide it decides in one step; several owners are asked at
// once. What one of them takes before another refuses is given back through
// Config.Refunds. Once this node knows of a denial, or gives one, the others are
// charged nothing: they are shown, as ViewAll does. So are those that have still to be
// looked for when an owner has refused. What a call holds is not given back: its verdict says how much that is.
//
// The caller fills in the Charge and LocalOnly of each call; the rest is DecideAll's to change.
// The error of Refunds is a *limit.RefundError, else it is as Decide's, or ErrLeft.
func (r *Router) DecideAll(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	if r.ended.Load() {
		return ErrLeft
	}
	if len(calls) == 1 {
		return r.Decide(ctx, &calls[0], &verdicts[0])
	}
	return r.decideAll(ctx, calls, verdicts, false)
}

// ViewAll says what each call would come to by itself, for a request that is refused
// whatever they say. Nothing stays taken, and nothing is given back. The verdict of a Take may be a
// view, up to a second old: then its Source is none, or the deny cache if it
// refuses. Else the owner is asked, and if it cannot be, on_failure.
func (r *Router) ViewAll(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	return r.decideAll(ctx, calls, verdicts, true)
}

func (r *Router) decideAll(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict, refused bool) error {
	if len(calls) == 0 {
		return nil
	}
	q := request{dispatch: r.newDispatch(), all: calls, verdicts: verdicts, viewOnly: refused}
	defer q.release()
	q.begin(ctx, r, r.cfg.Now(), r.routes.Load(), calls[0].LocalOnly)
	q.joined = true
	take := calls[0].Mode == algorithm.Take
	refused = q.locate() || refused
	q.plan(calls, take)
	if q.refused = refused || take && q.refusedHere(); q.refused {
		q.show()
	}
	q.run()
	err := q.settle()
	if r.leases != nil && (err != nil || q.refused || owner.Refused(q.calls, q.results)) {
		q.returnLeased()
	}
	q.deliver()
	return err
}

// request is the calls of one request, and the dispatch that takes them to their owners.
type request struct {
	*dispatch
	all      []owner.Call // the caller's
	verdicts []limit.Verdict
	viewOnly bool // the request came through ViewAll
}

// locate finds the owners, and says whether the request is known to be refused. A
// shadow that is known to refuse need not be asked for.
func (q *request) locate() (refused bool) {
	for i := range q.all {
		c, v := &q.all[i], &q.verdicts[i]
		*v = limit.Verdict{}
		c.Shadow = c.Rule.Shadow
		to := q.router.locate(q.began, q.routes, c, v)
		refused = refused || to == answered && !v.Allowed && !c.Shadow
		q.owners = append(q.owners, to)
	}
	return refused
}

// refusedHere looks, before others are asked, whether this node refuses: a client
// who is over a limit that is counted here is charged nowhere, and mostly costs no
// hop. Its own calls are answered then.
func (q *request) refusedHere() bool {
	own, end := len(q.calls), len(q.calls)
	for own > 0 && q.states[own-1].here {
		own--
	}
	if own == 0 || own == end {
		return false
	}
	calls, results := q.calls[own:], q.results[own:]
	setPreview(calls, true)
	q.router.cfg.Local.DecideFrame(q.began, q.began, calls, results, owner.Inbox{Inbox: q.inbox}, 0)
	if results[0].Err == nil && owner.Refused(calls, results) {
		q.due = q.due[:own]
		q.finish(own, end)
		return true
	}
	setPreview(calls, false)
	return false
}

func setPreview(calls []owner.Call, on bool) {
	for i := range calls {
		calls[i].SetPreview(on)
	}
}

// show answers what a fresh view shows of a request that is refused. The rest is asked
// for call by call.
func (q *request) show() {
	for _, k := range q.due {
		q.calls[k].Joined = false
	}
	q.due = slices.DeleteFunc(q.due, func(k int) bool {
		c, s := &q.calls[k], &q.states[k]
		s.shown = !s.here && c.Mode == algorithm.Take && q.router.views.find(q.began, c, &q.verdicts[s.index])
		if s.shown {
			q.open--
		}
		return s.shown
	})
}

// settle has on_failure answer for those that no owner has, and gives everything
// back if the request is refused. Its error is that of a caller who has gone; what
// was taken for him is given back as well. Lost refunds are an error.
func (q *request) settle() error {
	if len(q.calls) > 0 && q.calls[0].Mode == algorithm.Refund {
		return q.settleRefunds()
	}
	failed := false
	for i := range q.results {
		err := q.results[i].Err
		if errors.Is(err, context.Canceled) {
			abandoned := q.fallbackRequest(0, len(q.calls))
			q.router.decider.Abandon(q.router.cfg.Now(), &abandoned)
			return err
		}
		failed = failed || err != nil
	}
	if failed || owner.Refused(q.calls, q.results) {
		q.decideTogether(0, len(q.calls))
	}
	return nil
}

func (q *request) settleRefunds() error {
	var lost []error
	for k := range q.calls {
		c, result := &q.calls[k], &q.results[k]
		q.router.forget(c.ID) // after an error too: it may have been given back
		if result.Err != nil {
			lost = append(lost, result.Err)
		}
		if result.Err != nil && !errors.Is(result.Err, context.Canceled) {
			q.noteFailure(k)
		}
	}
	if lost == nil {
		return nil
	}
	return &limit.RefundError{Returned: len(q.all) - len(lost), Of: len(q.all), Err: errors.Join(lost...)}
}

// returnLeased undoes what leases have admitted of a request that is refused.
func (q *request) returnLeased() {
	for i := range q.all {
		c, v := &q.all[i], &q.verdicts[i]
		if v.Source != limit.SourceLease {
			continue
		}
		v.Remaining = min(v.Limit, v.Remaining+c.Cost)
		if !q.router.leases.Return(q.began, c) {
			q.router.decider.Refund(q.router.cfg.Now(), q.began, c)
		}
	}
}

// deliver hands the verdicts to the caller, and keeps views of those that others have
// given.
func (q *request) deliver() {
	var now int64 // once it is wanted
	mayBlock := !q.viewOnly && hasBlockFor(q.all)
	for k := range q.calls {
		s, result := &q.states[k], &q.results[k]
		if s.shown {
			continue
		}
		v, c := &q.verdicts[s.index], &q.all[s.index]
		*v = result.Verdict
		v.Rule = c.Rule.Public()
		if c.Claim != nil && c.Mode != q.calls[k].Mode { // the Take of a refused request has become a Peek
			owner.CutStanding(v)
		}
		if c.Mode == algorithm.Refund || c.Claim != nil || result.Err != nil || v.Source == limit.SourceOwner {
			continue
		}
		if v.Allowed && mayBlock {
			// Other nodes may use up the limit and start a block. The view would then promise too short a wait.
			q.router.views.Drop(c.ID)
			continue
		}
		if now == 0 {
			now = q.router.cfg.Now()
		}
		q.router.views.add(q.began, now, c, v, result.Taken)
	}
}

func hasBlockFor(calls []owner.Call) bool {
	for i := range calls {
		if calls[i].Rule.Block() != nil {
			return true
		}
	}
	return false
}
