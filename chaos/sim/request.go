package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// lastRequest is when all requests are over. The rest of the run is for their holds to go.
const lastRequest = calmFor + faultsFor + 4*s

// request holds part of a counter while it runs in a node's process.
type request struct {
	by      *holder
	counter *counter
	hold    *hold.Hold
	settle  func(cost int64)
	serial  uint64
	stage   stage
	units   int64 // that it asks for, and then holds
	cost    int64 // its true one, once it is admitted

	ended   int64 // when; 0: not yet
	charged int64 // when an owner first took its settle
	idle    idleSlot
}

type stage uint8

const (
	asking stage = iota
	running
	over
)

// errand is what a check brings to the owner in place of a plain charge: an ask or a settle.
type errand struct {
	request *request
	call    owner.Call
	direct  bool // it follows no hints
	answer  func(limit.Verdict)

	reporter *holder // of a fallback report, which has no request
	sentAt   int64
}

// someRequest begins a request at some node.
func (w *world) someRequest() {
	n, k := w.nodes[w.rand.IntN(len(w.nodes))], w.holding.counters[w.rand.IntN(len(w.holding.counters))]
	if w.now >= lastRequest || !n.isServing() {
		return
	}
	r, kind := &request{by: n.holder, counter: k, units: 1}, algorithm.Exact
	if !k.slots() {
		r.units, kind = w.between(1, mostUnits), []algorithm.HoldKind{algorithm.Exact, algorithm.Guess}[w.rand.IntN(2)]
	}
	calls := []owner.Call{{Charge: algorithm.Charge{Counter: []byte(k.name), Rule: k.old, Cost: r.units, Hold: algorithm.HoldRef{Kind: kind}}}}
	var err error
	if r.hold, err = n.holder.registry.Begin(calls); err != nil {
		w.wrong("%s: %v", n.id, err)
		return
	}
	r.settle = r.hold.Settle
	r.serial = calls[0].Hold.Serial
	n.holder.requests = append(n.holder.requests, r)
	w.holding.requests[holdID{n.holder.id, r.serial}] = r
	n.later(patience, func() { r.conclude(calls, nil) }) // as with on_failure: deny
	r.send(&errand{call: calls[0], answer: func(v limit.Verdict) { r.conclude(calls, []limit.Verdict{v}) }})
}

func (r *request) send(e *errand) {
	n, k := r.by.n, r.counter
	e.request, e.call.ID, e.call.Partition = r, k.id, k.partition
	c := &check{key: &k.key, from: n, run: n.boots, deadline: n.w.now + patience, errand: e}
	n.w.after(patience, func() { c.over = true })
	c.look()
}

// conclude takes the first verdict, or nil when none has come in time.
func (r *request) conclude(calls []owner.Call, verdicts []limit.Verdict) {
	if r.stage != asking {
		return
	}
	w := r.by.n.w
	r.stage, r.ended = over, w.now
	if !r.by.registry.Conclude(r.hold, calls, verdicts) {
		if verdicts != nil {
			w.holding.Refused++
			r.forget()
		}
		return
	}
	r.stage, r.ended, r.units = running, 0, verdicts[0].Held
	if !r.counter.slots() {
		r.cost = min(r.units, w.between(0, 2*r.units)) // half of them need all that they hold
	}
	w.holding.admitted(r)
	r.by.n.later(max(1, min(r.lasts(), lastRequest-w.now)), func() { r.end(r.cost) })
}

// lasts draws how long a request runs.
func (r *request) lasts() int64 {
	switch w := r.by.n.w; {
	case r.counter.old.Limit == 1: // often free and often taken, so that asks meet moves
		return w.between(20*ms, 200*ms)
	case w.chance(15):
		return w.between(2*s, 10*s)
	case w.chance(30):
		return w.between(200*ms, 1*s)
	default:
		return w.between(5*ms, 50*ms)
	}
}

func (r *request) end(cost int64) {
	if r.stage == running {
		r.by.n.w.holding.ends(r, cost)
		r.settle(cost)
	}
}

func (r *request) forget() {
	r.by.requests = slices.DeleteFunc(r.by.requests, func(o *request) bool { return o == r })
}

// settle makes one attempt to tell the owner.
func (h *holder) settle(c owner.Call, first bool) {
	if c.Age > 0 {
		h.sendReport(c, first)
		return
	}
	r := h.n.w.holding.requests[holdID{h.id, c.Hold.Serial}]
	r.send(&errand{call: c, direct: first, answer: func(limit.Verdict) {
		h.registry.Acknowledge(r.serial)
		r.forget()
	}})
}

// serve decides an errand, as the owner. The answer to a settle that costs something waits for the standby as that
// to a check does.
func (n *node) serve(c *check) {
	w, e, call := n.w, c.errand, c.errand.call
	if call.Mode == algorithm.Settle {
		if e.request.charged != 0 && w.cfg.flaw == noTrace {
			call.Hold.Serial = w.rand.Uint64() // which the table has never heard of
		}
		w.holding.settles(e.request)
	}
	if call.Claim != nil {
		n.desk.receiveClaim(&call)
	}
	var v limit.Verdict
	if err := n.table.Decide(n.clock(), &call, &v); err != nil {
		w.wrong("%s does not decide for %s: %v", n.id, c.key.name, err)
	}
	v.Rule = call.Rule.Public() // as the router does
	if w.trace != nil {
		w.trace("%d %s: %s %d.%d, mode %d, cost %d: %v, %d in use\n", w.now, n.id, c.key.name, call.Hold.Requester, call.Hold.Serial, call.Mode, call.Cost, v.Allowed, v.InUse)
	}
	reply := n.errandReply(c, v)
	if call.Mode != algorithm.Settle || call.Cost == 0 || e.request.counter.slots() {
		reply()
		return
	}
	n.replyWhenReplicated(c, call.Cost, reply)
}

func (n *node) errandReply(c *check, v limit.Verdict) lateReply {
	return func() {
		n.reply(c, func() {
			if !c.over {
				c.over = true
				c.errand.answer(v)
			}
		})
	}
}

func (n *node) replyWhenReplicated(c *check, cost int64, reply lateReply) {
	n.later(n.w.hesitation(), func() {
		waits, due := n.core.Charge(c.key.partition, c.key.id, cost, c.key.slack, reply)
		if !waits {
			n.core.FlushEarly()
			reply()
		}
		n.replicateWhen(due)
	})
}

// lateReply answers a settle when the standby has its cost.
type lateReply func()
