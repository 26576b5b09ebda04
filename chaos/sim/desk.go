package sim

import (
	"context"
	"iter"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/internal/wait/waiters"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/ring"
)

// A desk gives the real waiters.Attempt a clock and a network, for one process. It does what Service.Acquire and the
// router do. Each request is a coroutine, which runs only within an event of the world.
type desk struct {
	engine.Counters // only DecideAll is used

	n       *node
	holder  *holder
	waiters *waiters.Service
	ring    *ring.Ring
	stays   []*stay // the requests that have no answer yet
	current *stay
	woken   []wakeUp // by this process as an owner, and not sent yet
}

// A stay is one request of a waiter at a desk.
type stay struct {
	waiter   uint64
	parts    []*request // of the latest take
	hasRung  bool
	onRing   func()
	suspend  func(struct{}) bool
	proceed  func() (struct{}, bool)
	stop     func()
	isClosed bool
}

type noRules struct{ set rules.Set }

func (r *noRules) Set() *rules.Set { return &r.set }

// startDesk returns the desk of a new process, or nil in a run without waiters.
func (n *node) startDesk() *desk {
	if n.w.waiting == nil {
		return nil
	}
	d := &desk{n: n, holder: n.holder}
	e := engine.New(engine.Config{Rules: new(noRules), Counters: d, Holds: n.holder.registry, Now: n.clock})
	d.waiters = waiters.New(e, new(waiters.OpenRequests), n.w.rand.Uint64)
	n.w.waiting.desks = append(n.w.waiting.desks, d)
	return d
}

// acquire answers a request, unless the process ends first.
func (d *desk) acquire(request wait.Waiter, reply func(answer wait.Answer, lasts int64)) {
	v := new(stay)
	d.stays = append(d.stays, v)
	v.proceed, v.stop = iter.Pull(func(suspend func(struct{}) bool) {
		v.suspend = suspend
		answer, err := d.decide(v, &request)
		if v.isClosed {
			return
		}
		d.stays = slices.DeleteFunc(d.stays, func(other *stay) bool { return other == v })
		if err != nil {
			d.n.w.wrong("%s: %v", d.n.id, err)
			return
		}
		reply(answer, d.run(v.parts, answer.Hold))
	})
	d.resume(v)
}

func (d *desk) resume(v *stay) {
	d.current = v
	v.proceed()
}

// await suspends the current request until the function that start gets is called, or for at most the given time.
func (d *desk) await(most int64, start func(done func())) error {
	v := d.current
	isOver := false
	end := func() {
		if !isOver {
			isOver = true
			d.resume(v)
		}
	}
	d.n.later(most, end)
	start(func() { d.n.later(1, end) })
	if !v.suspend(struct{}{}) {
		return context.Canceled
	}
	return nil
}

func (d *desk) decide(v *stay, request *wait.Waiter) (wait.Answer, error) {
	attempt, err := d.waiters.NewAttempt(request, d.n.clock())
	if err != nil {
		return wait.Answer{}, err
	}
	if request.IsOpen {
		attempt.KeepOpen(d)
	}
	for {
		v.hasRung = false
		answer, sleep, err := attempt.Step(context.Background(), d.n.clock())
		d.release(v, answer.Verdict.Allowed)
		if err != nil || sleep == 0 {
			return answer, err
		}
		if v.hasRung {
			continue
		}
		if err := d.await(int64(sleep), func(done func()) { v.onRing = done }); err != nil {
			return wait.Answer{}, err
		}
	}
}

// release ends the parts of a take that was denied.
func (d *desk) release(v *stay, isAllowed bool) {
	if isAllowed {
		return
	}
	for _, r := range v.parts {
		r.stage = over
		r.ended = d.n.w.now
		r.forget()
	}
	v.parts = nil
}

// run starts the job of an allowed waiter, and returns how long it lasts.
func (d *desk) run(parts []*request, h *limit.Hold) (lasts int64) {
	if h == nil {
		return 0
	}
	w := d.n.w
	var cost int64
	for _, r := range parts {
		r.stage = running
		r.settle = h.Settle
		if !r.counter.slots() {
			r.cost = r.units
			cost = r.units
		}
		w.holding.admitted(r)
	}
	lasts = w.between(10*ms, 60*ms)
	d.n.later(lasts, func() {
		for _, r := range parts {
			r.end(cost)
		}
	})
	return lasts
}

// DecideAll implements engine.Counters. A call without an answer is decided as with on_failure: deny.
func (d *desk) DecideAll(_ context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	answers := make([]limit.Verdict, len(calls)) // a late answer must not change the verdicts
	missing := len(calls)
	err := d.await(patience, func(done func()) {
		for i, call := range calls {
			answers[i] = limit.Verdict{Rule: call.Rule.Public(), Reason: limit.Unavailable, Source: limit.SourceFallback}
			answers[i].Allowed = d.n.w.cfg.flaw == hopefulWaiters
			d.newPart(&call).send(&errand{call: call, answer: func(v limit.Verdict) {
				v.Source = limit.SourceForwarded
				answers[i] = v
				missing--
				if missing == 0 {
					done()
				}
			}})
		}
	})
	copy(verdicts, answers)
	return err
}

// newPart returns the request that carries a call. The oracle watches it if it holds something.
func (d *desk) newPart(call *owner.Call) *request {
	w := d.n.w
	r := &request{by: d.holder, counter: w.waiting.counterOf(call), serial: call.Hold.Serial, units: call.Cost}
	if call.Claim != nil {
		d.current.waiter = call.Claim.Waiter
	}
	if call.Mode == algorithm.Take {
		d.current.parts = append(d.current.parts, r)
		d.holder.requests = append(d.holder.requests, r)
		w.holding.requests[holdID{d.holder.id, r.serial}] = r
	}
	return r
}

// counterOf returns the counter of a call. The oracle watches those that have claims.
func (o *waiting) counterOf(call *owner.Call) *counter {
	name := string(call.Counter)
	if o.keys[name] == nil {
		o.keys[name] = o.w.newCounter(name, call.Rule)
		if call.Claim != nil {
			o.w.holding.counters = append(o.w.holding.counters, o.keys[name])
		}
	}
	return o.keys[name]
}

// close ends the coroutines.
func (d *desk) close() {
	for _, v := range d.stays {
		v.isClosed = true
		v.stop()
	}
}
