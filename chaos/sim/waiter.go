package sim

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	lastJob = calmFor + faultsFor + 1*s // no waiter comes later
	// lastAnswer is when waiters give up. The rest of the run is for their holds to go.
	lastAnswer = calmFor + faultsFor + quietFor - 1*s
	// answerTimeout is how long a client waits for a node, before it asks another one.
	answerTimeout = int64(wait.LongestOpen) + 500*ms
)

// GroupResult is what came of a run's waiters.
type GroupResult struct {
	Served     int
	Standstill time.Duration // the longest time in which waiters could have been served, and none was
}

// A waiter is a client outside the cluster that runs one job after another, each with all limits of its group.
type waiter struct {
	w        *world
	request  wait.Waiter
	node     *node
	sent     int  // how many requests; only the answer to the latest one counts
	waits    bool // it has a job that has not started
	isTenant bool // its own limit runs out, after which it is never served
}

// waiting watches what must be true of waiters. The limits are judged by holding, as for any request.
type waiting struct {
	GroupResult
	w         *world
	waiters   []*waiter
	lastStart int64
	desks     []*desk             // of all processes so far
	keys      map[string]*counter // by the names that the engine has made
	arrivals  map[arrival]int64   // see arrivalOrder
}

// startWaiters starts waiters that each need two of three single slots, in all six orders. Beside them, a tenant needs
// one of those slots and tokens that are soon used up.
func (w *world) startWaiters() {
	o := &waiting{w: w, keys: map[string]*counter{}, arrivals: map[arrival]int64{}, lastStart: foundFor}
	w.waiting = o
	slot := func(name rune) limit.Request {
		return limit.Request{Key: "k", Limit: &limit.CallerLimit{Name: string(name), Algorithm: limit.Concurrency, Limit: 1}}
	}
	for i := range w.cfg.Waiters {
		names := []rune([]string{"ab", "ba", "bc", "cb", "ca", "ac"}[i%6])
		o.add(wait.Waiter{Checks: []limit.Request{slot(names[0]), slot(names[1])}, Priority: i % 5 / 4})
	}
	tokens := limit.Request{Key: "k", Limit: &limit.CallerLimit{Name: "tokens", Algorithm: limit.SlidingWindowLog, Limit: 100, Window: time.Minute}}
	o.add(wait.Waiter{Checks: []limit.Request{tokens, slot('a')}, Cost: 15}).isTenant = true
}

func (o *waiting) add(request wait.Waiter) *waiter {
	request.Holds = true
	x := &waiter{w: o.w, request: request}
	o.waiters = append(o.waiters, x)
	o.w.after(foundFor+o.w.between(0, 10*ms), x.nextJob)
	return x
}

func (x *waiter) nextJob() {
	if x.w.now < lastJob {
		x.waits = true
		x.request.Ticket = ""
		x.request.IsOpen = false
		x.ask()
	}
}

// ask sends a request to the waiter's node, or to another one if that does not serve.
func (x *waiter) ask() {
	w := x.w
	x.sent++
	if w.now >= lastAnswer {
		return
	}
	if x.node == nil || !x.node.up || x.node.core.Self().State != membership.Serving {
		x.node = w.nodes[w.rand.IntN(len(w.nodes))]
	}
	n := x.node
	if !n.isServing() {
		x.node = nil
		w.after(10*ms, x.ask)
		return
	}
	sent := x.sent
	w.after(answerTimeout, func() {
		if x.sent == sent {
			x.node = nil
			x.ask()
		}
	})
	n.desk.acquire(x.request, func(answer wait.Answer, lasts int64) {
		if x.sent == sent {
			x.hear(answer, lasts)
		}
	})
}

// hear takes an answer. If it allows the job, the job lasts for the given time.
func (x *waiter) hear(answer wait.Answer, lasts int64) {
	x.sent++
	switch {
	case answer.IsFinal:
		x.w.wrong("a waiter without a deadline is dropped: %+v", answer.Verdict)
	case answer.Verdict.Allowed:
		x.waits = false
		x.w.waiting.started()
		x.w.after(lasts, x.nextJob)
	default:
		x.request.Ticket = answer.Ticket
		x.request.IsOpen = true
		x.w.after(int64(answer.RetryIn)+x.w.between(200_000, 1*ms), x.ask)
	}
}

func (o *waiting) started() {
	o.Served++
	o.Standstill = max(o.Standstill, time.Duration(o.w.now-o.lastStart))
	o.lastStart = o.w.now
}

// verdict: in the end, every waiter whose limits had room has been served.
func (o *waiting) verdict() {
	if o == nil {
		return
	}
	stuck := 0
	for _, x := range o.waiters {
		if x.waits && !x.isTenant {
			stuck++
		}
	}
	if stuck > 0 {
		o.w.wrong("%d waiters are never served; the last job started at %d ms", stuck, o.lastStart/ms)
	}
	for _, d := range o.desks {
		d.close()
	}
}
