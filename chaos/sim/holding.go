package sim

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// HoldResult is the worst that came of a run's holds. Amounts are in percent of the limit.
type HoldResult struct {
	Admitted, Refused int

	Running    float64       // requests that ran beyond a concurrency limit
	Idle       time.Duration // for how long a slot stayed taken after its request had ended, less a round for each missed report
	Orphaned   time.Duration // or after its node had died, or was paused
	Unreported time.Duration // the same at an owner that has had no report from that node
	Spent      float64       // true costs of admitted reservations beyond the limit
	Lost       float64       // the same without the costs that have died with their holders
	Twice      float64       // what was charged beyond the true costs
}

// counter is a key that requests hold, and what the oracle knows of it.
type counter struct {
	key
	running int64 // requests
	spent   int64 // the true costs of all that were admitted
	// What faults excuse, besides key.excused, which is charges that owners may have lost.
	forgotten int64 // units of holds that an owner may have ended while their requests ran
	unsettled int64 // costs that have died with their holders
	twice     int64 // costs of settles that may have been charged by two owners
}

func (k *counter) slots() bool { return k.old.Algorithm == limit.Concurrency }

func (k *counter) percent(n int64) float64 { return 100 * float64(n) / float64(k.old.Limit) }

type holdID struct{ holder, serial uint64 }

// holding watches what must be true of holds. A run without any has none.
type holding struct {
	HoldResult
	w        *world
	counters []*counter
	requests map[holdID]*request
	lastLoss int64             // when a process last crashed or was paused
	paused   map[*node]int64   // since when
	parted   int64             // when links last failed
	idle     map[*request]bool // those whose slots were ever taken without being used
}

const mostUnits = 40 // of one reservation

// startHolds makes counters, and lets requests come. The limits of reservations give nothing back during a run, so
// A is the limit. The small ones are used up while faults happen; the large ones show what was charged.
func (w *world) startHolds() {
	o := &holding{w: w, requests: map[holdID]*request{}, paused: map[*node]int64{}, idle: map[*request]bool{}}
	w.holding = o
	if w.cfg.Requests == 0 { // the holders only deliver fallback reports, or serve waiters
		return
	}
	for i := range 32 {
		o.add(limit.Spec{Algorithm: limit.Concurrency, Limit: []int64{1, 3, 1, 1, 5, 1, 1, 10}[i%8]})
	}
	for i, l := range []int64{500, 700, 900, 1100, 4000, 4000, 4000, 4000} {
		spec := limit.Spec{Limit: l, Window: time.Minute}
		spec.Algorithm = []limit.Algorithm{limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter, limit.TokenBucket}[i%4]
		if spec.Algorithm == limit.TokenBucket {
			spec.Window = 7 * 24 * time.Hour
		}
		o.add(spec)
	}
	w.every(s/int64(w.cfg.Requests), w.someRequest)
	w.every(watchSlots, o.watch)
}

func (o *holding) add(spec limit.Spec) {
	o.counters = append(o.counters, o.w.newCounter(fmt.Sprintf("h%d", len(o.counters)), mustRule(spec)))
}

func (w *world) newCounter(name string, rule *algorithm.Rule) *counter {
	k := &counter{key: key{name: name, old: rule}}
	k.new, k.slack = k.old, algorithm.TightSlack(k.old.Spec)
	k.id, k.partition = w.locate([]byte(k.name))
	return k
}

// admitted judges a request that begins to run.
func (o *holding) admitted(r *request) {
	k := r.counter
	o.w.note("%d %s: runs %s %d.%d\n", o.w.now, r.by.n.id, k.name, r.by.id, r.serial)
	o.Admitted++
	k.running++
	k.spent += r.cost
	if r.by.superseded && o.w.apart() { // owners take it for an earlier run until it reports under its new name
		k.forgotten += r.units
	}
	if k.slots() {
		o.Running = max(o.Running, k.percent(k.running-k.old.Limit))
		if k.running > k.old.Limit+k.forgotten {
			o.w.wrong("%s: %d run under a limit of %d; the faults excuse %d more", k.name, k.running, k.old.Limit, k.forgotten)
		}
		return
	}
	o.Spent = max(o.Spent, k.percent(k.spent-k.old.Limit))
	o.Lost = max(o.Lost, k.percent(k.spent-k.unsettled-k.old.Limit))
	if excused := k.excused + k.forgotten + k.unsettled; k.spent > k.old.Limit+excused {
		o.w.wrong("%s: calls that cost %d are admitted under a limit of %d; the faults excuse %d more", k.name, k.spent, k.old.Limit, excused)
	}
}

// ends takes note that a request has run.
func (o *holding) ends(r *request, cost int64) {
	if cost == limit.AsHeld {
		r.counter.spent += r.units - r.cost
		r.cost = r.units
	}
	r.stage, r.ended = over, o.w.now
	r.counter.running--
}

// settles takes note that an owner decides a settle. Only a fault excuses that it does not know one that comes again.
func (o *holding) settles(r *request) {
	switch {
	case r.charged == 0:
		r.charged = o.w.now
	case r.charged <= o.lastLoss || o.w.apart():
		r.counter.twice += r.cost
	}
}

// died ends the requests of a process.
func (o *holding) died(n *node) {
	if o == nil {
		return
	}
	if n.holder.leaving == 0 {
		o.lastLoss = o.w.now
	}
	for _, r := range n.holder.requests {
		r.counter.unsettled += r.cost
		if r.stage == running {
			r.counter.running--
		}
		r.stage = over
	}
	n.holder.requests, n.holder.died = nil, o.w.now
}

// stands takes note that a process begins to stand still: what it holds, or is about to, may be given to others.
func (o *holding) stands(n *node) {
	if o == nil {
		return
	}
	o.lastLoss, o.paused[n] = o.w.now, o.w.now
	for _, r := range n.holder.requests {
		r.counter.forgotten += r.units
	}
}

// wasPausedSince reports whether the node has been paused since the given time.
func (o *holding) wasPausedSince(n *node, at int64) bool { return o != nil && o.paused[n] >= at }

// parts takes note that some nodes cannot hear each other: each side may give out all of a limit.
func (o *holding) parts() {
	if o == nil {
		return
	}
	o.parted = o.w.now
	for _, k := range o.counters {
		k.forgotten += k.old.Limit
	}
}

// verdict: when all is over nothing is held, and the true costs are charged, once.
func (o *holding) verdict() {
	if o == nil {
		return
	}
	for _, n := range o.w.nodes {
		if held := n.table.Stats().Holds; n.up && (held > 0 || n.holder.registry.Len() > 0) {
			o.w.wrong("after all is over, %s has %d holds as an owner and %d as a holder", n.id, held, n.holder.registry.Len())
		}
	}
	for _, k := range o.counters {
		n := o.w.holder(k.partition)
		if k.slots() || n == nil {
			continue
		}
		charged := k.old.Limit - min(k.old.Limit, n.remaining(&k.key))
		o.Twice = max(o.Twice, k.percent(charged-k.spent))
		if charged > k.spent+k.twice || charged < min(k.old.Limit, k.spent-k.excused-k.unsettled) {
			o.w.wrong("%s: %d are charged for calls that cost %d; the faults excuse %d more and %d less", k.name, charged, k.spent, k.twice, k.excused+k.unsettled)
		}
	}
}
