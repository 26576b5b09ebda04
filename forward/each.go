package forward

import (
	"context"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// DecideEach answers calls that have nothing to do with each other, as Decide would
// each of them: Takes, Peeks and Settles. It calls answer once for each index, in the order in
// which the answers become known, and returns when there are no more. The verdict is
// valid during that call; it is nil if there is an error, which is context.Canceled, or
// says why a Settle was not acknowledged.
//
// All calls of one owner are handed over at once, so that they cost few wake-ups
// together. One that has to wait, or to be looked for, holds up no other; those of
// one counter are decided in their order, but while it changes hands.
//
// The caller fills in the Charge and LocalOnly of each call; the rest is DecideEach's to change.
func (r *Router) DecideEach(ctx context.Context, calls []owner.Call, answer func(i int, v *limit.Verdict, err error)) {
	if len(calls) == 0 {
		return
	}
	q := r.newDispatch()
	q.begin(ctx, r, r.cfg.Now(), r.routes.Load(), calls[0].LocalOnly)
	q.answer = answer
	for i := range calls {
		to := r.locate(q.began, q.routes, &calls[i], &q.known)
		if to == answered {
			answer(i, &q.known, nil)
		}
		q.owners = append(q.owners, to)
	}
	q.plan(calls, false)
	q.run()
	q.answerPutOff()
	q.release() // not after a panic of answer: the inbox would have answers for the next caller
}
