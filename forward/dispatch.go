package forward

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// dispatch takes calls to their owners. Its one goroutine is the caller's: it hands each
// owner its calls in one go, waits for all answers in one inbox, and asks anew for the
// calls that nobody has counted; see search.go.
//
// Calls that are joined are asked for together and have one fate, until they are parted.
type dispatch struct {
	router   *Router
	ctx      context.Context
	began    int64 // when the calls were made: Unix nanoseconds, as all times here
	deadline int64
	now      int64 // as last read

	routes *routes

	joined  bool                                     // the calls are those of one request
	refused bool                                     // one of them is refused: nothing more is taken
	answer  func(i int, v *limit.Verdict, err error) // of independent calls: told of each as soon as it has its answer

	known   limit.Verdict // room for an answer of a lease or the deny cache
	owners  []int         // of the caller's calls; see plan.go
	ends    []int         // room for plan
	calls   []owner.Call
	results []owner.Result // of the same index, as is states
	states  []state
	open    int   // calls that are not finished
	due     []int // calls to ask for, now or in a while
	asking  []int // room for ask

	inbox   *batch.Inbox
	arrived []batch.Arrival // room for the inbox
	awaited int             // answers that the inbox is to have
	late    int             // those of this very node, which may never come
	timer   *time.Timer

	slow  bool   // half of the time has passed, and the open calls have their looks
	looks *looks // nil: there are none
}

// state is how far a call has come.
type state struct {
	index    int               // the caller's
	routes   *routes           // by which the owner was looked up
	node     membership.NodeID // that was asked, or is to be asked; empty: nobody owns the counter
	peer     Peer              // the same node; nil for this one, and when its address is not known
	here     bool              // it is this node
	hinted   bool              // another node has named it
	anew     bool              // the owner is to be looked up again
	rules    bool              // the rule's definition is to travel along
	shown    bool              // a view has answered the call; nobody is asked
	awaited  bool              // the inbox is to have the answer
	waited   bool              // this node has put its answer off
	finished bool              // it has an owner's verdict, or will get none
	at       int64             // when to ask
}

// never is later than any time.
const never = math.MaxInt64

// newDispatch makes a dispatch, or takes one that was used.
func (r *Router) newDispatch() *dispatch {
	r.openDispatches.Add(1)
	if q, ok := r.dispatches.Get().(*dispatch); ok {
		return q
	}
	return &dispatch{inbox: batch.NewInbox()}
}

// begin is for calls that were made now, and whose owners are those of t.
func (r *dispatch) begin(ctx context.Context, router *Router, now int64, t *routes, localOnly bool) {
	r.router, r.ctx, r.began, r.now, r.routes = router, ctx, now, now, t
	r.deadline = router.deadline(ctx, now)
	if localOnly {
		r.deadline = 0 // after the deadline, a dispatch asks no other node and waits for nothing
	}
	r.inbox.RemindAt = r.halfway()
}

// release lets go of what is the caller's. What counts calls is 0 when none is open.
func (r *dispatch) release() {
	if r.looks != nil {
		r.router.corrections.conclude(r.looks)
	}
	clear(r.calls)
	clear(r.results)
	r.owners, r.calls, r.results, r.states = r.owners[:0], r.calls[:0], r.results[:0], r.states[:0]
	r.known.Rule = nil
	r.slow = false
	r.looks = nil
	r.ctx, r.answer, r.joined, r.refused = nil, nil, false, false
	r.router.openDispatches.Add(-1)
	r.router.dispatches.Put(r)
}

// run returns when each call has an owner's verdict, or an error: then on_failure is to
// answer. Of a request all owners have answered before anything is asked anew, for one of
// them may have refused it.
func (r *dispatch) run() {
	r.ask()
	for r.joined && r.awaited > 0 {
		r.inbox.Gather(r.awaited, r.router.cfg.Now)
		r.wait(never)
	}
	for r.open > 0 {
		r.ask()
		r.wait(r.next())
	}
}

// ask hands the calls that are due to their owners.
func (r *dispatch) ask() {
	if len(r.due) == 0 {
		return
	}
	due := r.due
	r.due, r.asking = r.asking[:0], due
	slices.Sort(due)
	ready := due[:0]
	for _, k := range due {
		if r.states[k].at > r.now {
			r.due = append(r.due, k)
			continue
		}
		r.prepare(k)
		if !r.denyCarried(k) {
			ready = append(ready, k)
		}
	}
	own := len(ready)
	for own > 0 && r.states[ready[own-1]].here {
		own--
	}
	cork := r.router.cfg.Cork
	if !r.joined || cork == nil || own == 0 || own == len(ready) {
		r.sendAll(ready)
		return
	}
	// A request has few calls, so charging them first hardly delays the others.
	cork.Insert()
	defer cork.Remove()
	r.sendAll(ready[own:])
	r.sendAll(ready[:own])
}

// sendAll sends the calls that have these indexes. Adjacent calls with the same owner go together.
func (r *dispatch) sendAll(ready []int) {
	for from, end := 0, 0; from < len(ready); from = end {
		first := ready[from]
		for end = from + 1; end < len(ready) && ready[end] == first+end-from && r.alike(first, ready[end]); end++ {
		}
		r.send(first, first+end-from)
	}
}

func (r *dispatch) alike(a, b int) bool {
	x, y := &r.states[a], &r.states[b]
	return x.node == y.node && x.rules == y.rules
}

// prepare has a call ready to be sent.
func (r *dispatch) prepare(k int) {
	c, s := &r.calls[k], &r.states[k]
	if s.anew {
		s.anew, s.hinted, s.rules = false, false, false
		s.routes = r.router.routes.Load()
		s.leadTo(r.router.ownerOf(s.routes, c))
	}
	if r.refused && c.Mode != algorithm.Peek {
		c.Mode, c.Joined = algorithm.Peek, false
	}
}

// leadTo has a call go to that owner.
func (s *state) leadTo(to int) {
	if to == none {
		s.node, s.peer, s.here = "", nil, false
		return
	}
	s.node, s.peer, s.here = s.routes.ring.Nodes()[to], s.routes.peers[to], to == s.routes.self
}

// send asks one node, if there is time: what is charged for a caller who has given up
// already would be lost. This node answers at once, and at first needs none.
func (r *dispatch) send(from, end int) {
	switch s := &r.states[from]; {
	case s.here && (r.now == r.began || r.now < r.deadline):
		r.decideHere(from, end)
	case s.node == "" || !s.here && r.router.moving.Load():
		r.fail(from, end, ErrNoOwner)
	case s.peer == nil && !s.here:
		r.fail(from, end, ErrAbsent)
	case r.cancelled() != nil:
		r.fail(from, end, context.Canceled)
	case r.now >= r.deadline:
		r.fail(from, end, ErrTimeout)
	default:
		for k := from; k < end; k++ {
			r.await(k)
			identify(&r.calls[k])
		}
		s.peer.Ask(r.calls[from:end], s.rules, r.deadline, r.inbox, from)
	}
}

// fail answers calls in the place of the node that was not asked.
func (r *dispatch) fail(from, end int, why error) {
	for k := from; k < end; k++ {
		r.results[k] = owner.Result{Err: why}
	}
	r.settleAll(from, end)
}

func (r *dispatch) decideHere(from, end int) {
	calls, results := r.calls[from:end], r.results[from:end]
	r.router.cfg.Local.DecideFrame(r.router.cfg.Now(), r.deadline, calls, results, r.ownAnswers(), uint64(from))
	r.decidedHere(from, end)
}

// decidedHere goes on with calls that this node has answered, or put off.
func (r *dispatch) decidedHere(from, end int) {
	for k := from; k < end; k++ {
		if r.results[k].Err == owner.ErrLater {
			r.await(k)
		}
	}
	r.settleAll(from, end)
}

// await leaves the answer to a call to the inbox.
func (r *dispatch) await(k int) {
	s := &r.states[k]
	s.awaited = true
	r.awaited++
	if s.here {
		s.waited = true
		r.late++
	}
}
