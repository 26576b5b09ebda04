package sim

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// UsageResult says how well the counters of a run with Config.Metered matched the requests that were allowed.
type UsageResult struct {
	ByOwners, ByFallback int // allowed requests
	Resets               int
	HandedOn             int   // reports that a leaving node passed to another node
	Missing, Twice       int64 // requests, summed over the counters that were not reset
}

// A meter is a counter with on_failure: allow, which never runs out and forgets nothing during a run. At the end,
// its usage must equal the requests that were allowed. The fields are the only exceptions that the promise has.
type meter struct {
	key
	checks []*check // all that were made
	homes  []*node  // see noteHomes

	diedWith int64 // requests that a process had not reported yet when it crashed

	resetAt        int64            // when an owner reset the counter; 0: never
	resetFor       map[*holder]bool // the processes that know of the reset
	reset          *check
	excusedAtReset int64
	apartAtReset   bool // a second holder may have missed the reset
}

// metering is the model of fallback reports.
type metering struct {
	UsageResult
	quotas QuotaResult
	w      *world
	meters []*meter
	byName map[string]*meter
	unread map[link]int // see staysQueued

	until int64 // when the requests end

	exact ExactResult
	sums  SumResult
}

func (w *world) startMeters() {
	o := &metering{w: w, byName: map[string]*meter{}, unread: map[link]int{}, until: lastRequest}
	w.metering = o
	if w.cfg.Exact {
		o.startUsers()
		return
	}
	if w.cfg.Summed {
		o.startSums()
		return
	}
	for i := range 12 {
		spec := meterSpec(i % meterAlgorithms)
		if w.cfg.Quotas {
			spec.Limit = quotaOf(i)
		}
		m := o.addMeter(fmt.Sprintf("m%d", i), mustRule(spec))
		if w.cfg.Quotas {
			continue
		}
		m.old.OnFailure = limit.FailAllow
		if i%3 == 2 {
			w.after(w.between(calmFor, calmFor+faultsFor), func() { o.reset(m) })
		}
	}
	w.every(s/int64(w.cfg.Metered), o.someCheck)
}

const meterAlgorithms = 4

// meterSpec returns a rule that forgets nothing during a run.
func meterSpec(algorithm int) limit.Spec {
	algorithms := [meterAlgorithms]limit.Algorithm{limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter, limit.TokenBucket}
	spec := limit.Spec{Algorithm: algorithms[algorithm], Limit: 4000, Window: time.Minute, Durability: limit.DurabilitySync}
	if spec.Algorithm == limit.TokenBucket {
		spec.Window = 70 * 24 * time.Hour
	}
	return spec
}

func (o *metering) addMeter(name string, rule *algorithm.Rule) *meter {
	m := &meter{key: key{name: name, old: rule, new: rule, slack: algorithm.TightSlack(rule.Spec)}, resetFor: map[*holder]bool{}}
	m.meter = m
	m.charged = newHistory(rule)
	m.id, m.partition = o.w.locate([]byte(name))
	o.meters = append(o.meters, m)
	o.byName[name] = m
	return m
}

// meterOf returns the meter of a call's counter, or nil. o may be nil.
func (o *metering) meterOf(call *owner.Call) *meter {
	if o == nil {
		return nil
	}
	return o.byName[string(call.Counter)]
}

// decided takes the answer of on_failure to a check of a meter.
func (o *metering) decided(c *check, allowed, byCopies bool) {
	c.byFallback = allowed
	switch {
	case !allowed:
		o.judgeDenial(c)
	case byCopies && o.w.cfg.Quotas:
		o.quotas.ByCopies++
	}
}

func (o *metering) someCheck() {
	w := o.w
	n, m := w.nodes[w.rand.IntN(len(w.nodes))], o.meters[w.rand.IntN(len(o.meters))]
	if w.cfg.Quotas {
		n = o.gatewayOf(m, n)
	}
	if w.now < o.until && n.isServing() {
		m.checks = append(m.checks, w.ask(n, &m.key))
	}
}

// reset empties a counter as soon as a node decides for it, and tells the nodes that this node can reach.
func (o *metering) reset(m *meter) {
	w := o.w
	n := w.holder(m.partition)
	if n == nil || !n.decides(m.partition) {
		w.after(breath, func() { o.reset(m) })
		return
	}
	call := m.call(n)
	call.Mode, call.Cost = algorithm.Refund, limit.MaxCost
	if err := n.table.Decide(n.clock(), &call, new(limit.Verdict)); err != nil {
		w.wrong("%s does not reset %s: %v", n.id, m.name, err)
	}
	w.note("%d %s: resets %s\n", w.now, n.id, m.name)
	m.reset = &check{key: &m.key, from: n, back: limit.MaxCost, decided: w.now}
	m.apartAtReset = w.apart()
	m.excusedAtReset = m.excused
	n.charge(m.reset)
	o.Resets++
	m.resetAt = w.now
	for _, other := range w.nodes {
		if other == n || w.touch(n, other) {
			m.resetFor[other.holder] = true
			other.holder.forget(m)
		}
	}
}

// judgeReport is called when an owner has decided a report that changed the counter's usage by so much.
func (o *metering) judgeReport(m *meter, at *node, from *holder, call *owner.Call, sentAt, added int64) {
	w := o.w
	beforeReset := m.resetAt != 0 && sentAt-from.trueAge(call) < m.resetAt-transit
	if added > 0 && beforeReset && (o.mustKnowOfReset(at, m) || m.resetFor[from] && sentAt > m.resetAt) {
		w.wrong("%s: a report brings back %d requests from before the reset", m.name, added)
	}
}

// mustKnowOfReset reports whether an owner was told of a counter's reset, or must have found it in the counter.
func (o *metering) mustKnowOfReset(at *node, m *meter) bool {
	if m.resetFor[at.holder] {
		return true
	}
	if !m.resetSurvives() {
		return false
	}
	w := o.w
	if !w.apart() {
		return true
	}
	if w.held(m.partition, at) { // the holders of a split have not merged their counters yet
		return false
	}
	tookOver := at.tookOver[m.partition]
	return tookOver > m.resetAt && tookOver >= w.reconnected && w.touch(at, m.reset.from)
}

// resetSurvives reports whether the counter has a confirmed reset, and no later fault may have lost every copy of it.
func (m *meter) resetSurvives() bool {
	return m.reset != nil && m.reset.durable && m.excused == m.excusedAtReset
}

// died excuses the requests that a crashed process had not reported. A process that leaves has to hand them on.
func (o *metering) died(n *node) {
	if o == nil || n.holder.leaving != 0 && n.holder.handedOn {
		return
	}
	for _, h := range n.holder.withAdopted() {
		for m, owed := range h.owed {
			m.diedWith += owed
		}
	}
}

func (o *metering) verdict() {
	if o == nil {
		return
	}
	for _, n := range o.w.nodes {
		if n.up && !n.holder.queue.IsEmpty() {
			o.w.wrong("after all is over, %s still has reports", n.id)
		}
	}
	for _, m := range o.meters {
		holder := o.w.holder(m.partition)
		switch {
		case o.w.cfg.Exact:
			o.judgeExactly(m)
		case o.w.cfg.Summed:
			o.judgeSum(m)
		case o.w.cfg.Quotas:
			o.judgeQuota(m)
		case holder != nil:
			o.judge(m, m.usedAt(holder))
		}
	}
}

func (m *meter) usedAt(n *node) int64 { return m.old.Limit - min(m.old.Limit, n.remaining(&m.key)) }

// judge compares the usage of a counter with the requests that were made.
func (o *metering) judge(m *meter, used int64) {
	var allowed, unheard, mustCount, cleared int64
	for _, c := range m.checks {
		switch {
		case c.byFallback:
			o.ByFallback++
		case c.heard:
			o.ByOwners++
		case c.decided != 0: // the gateway died while it waited
			unheard++
			continue
		default:
			continue
		}
		allowed++
		if !c.byFallback && c.decided < m.resetAt && m.resetSurvives() && !m.apartAtReset {
			cleared++
		}
		if m.mustCount(c) {
			mustCount++
		}
	}
	least := mustCount - m.excused - m.diedWith
	most := allowed + unheard - cleared
	if used < least || used > most {
		o.w.wrong("%s: the usage is %d after %d allowed requests; the faults excuse %d to %d", m.name, used, allowed, least, most)
	}
	if m.resetAt == 0 {
		o.Missing += max(0, allowed-used)
		o.Twice += max(0, used-allowed)
	}
}

// mustCount reports whether an allowed request has to be in the counter at the end.
func (m *meter) mustCount(c *check) bool {
	if c.byFallback && c.knownCounted && !c.durable { // in flight to the replica when its owner failed
		return false
	}
	if c.staysInDoubt() {
		return false
	}
	if m.resetAt == 0 {
		return true
	}
	began := c.deadline - patience
	// A gateway that missed the reset may have merged the request with requests from before the reset.
	return began > m.resetAt+transit && (!c.byFallback || m.resetFor[c.reporter])
}
