package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// With Config.Exact, messages are late, and nodes stall, join and leave. But nothing is lost, and counters move only by
// handoffs. The usage of every meter must then equal its allowed requests.

// ExactResult says what a run with Config.Exact has exercised.
type ExactResult struct {
	Requests      int
	Uncounted     int // checks of allowed requests that no owner counted
	LateRefunds   int // checks of denied requests that an owner counted, and whose answer was late
	TimelyRefunds int // the same, with an answer in time
	OwnCharges    int // first requests of a limit of 1 that the owner counted, and whose answer was late
}

const (
	longestDelay = 600 * ms
	longestStall = 1600 * ms // the node's fence closes, but nobody declares it dead
	// Users come one after the other, so that some of them reach their limits during every delay.
	userEvery   = 40 * ms
	activeUsers = 6
)

// A visit is one request of a user, with a check for each of its rules.
type visit struct {
	checks   []*check
	finished bool
	allowed  bool
}

// startUsers replaces the usual meters by those of users, who have up to three rules each.
func (o *metering) startUsers() {
	w := o.w
	var users [][]*meter
	for range faultsFor/userEvery + activeUsers {
		var meters []*meter
		for range w.between(1, 3) {
			meters = append(meters, o.addMeter(fmt.Sprintf("u%d.%d", len(users), len(meters)), w.someRule()))
		}
		users = append(users, meters)
	}
	w.every(s/int64(w.cfg.Metered), func() {
		if w.now >= calmFor && w.now < calmFor+faultsFor {
			o.visit(users[(w.now-calmFor)/userEvery+w.between(0, activeUsers-1)])
		}
	})
}

func (w *world) someRule() *algorithm.Rule {
	spec := meterSpec(w.rand.IntN(meterAlgorithms))
	spec.Limit = []int64{1, 5, 1000}[w.rand.IntN(3)]
	spec.Durability = limit.DurabilityAuto
	rule := mustRule(spec)
	rule.OnFailure = []limit.OnFailure{limit.FailLocal, limit.FailLocal, limit.FailAllow, limit.FailDeny}[w.rand.IntN(4)]
	return rule
}

// visit sends a request to some node.
func (o *metering) visit(meters []*meter) {
	w := o.w
	n := w.nodes[w.rand.IntN(len(w.nodes))]
	if !n.takesRequests() {
		return
	}
	v := &visit{}
	for _, m := range meters {
		c := w.newCheck(n, &m.key)
		c.visit = v
		v.checks = append(v.checks, c)
		m.checks = append(m.checks, c)
	}
	o.exact.Requests++
	n.later(patience/2, v.inquire)
	n.later(patience, v.finish)
	for _, c := range v.checks {
		c.look()
	}
}

// takesRequests reports whether a client can ask this node. A node that leaves does so until it has handed off its counters.
func (n *node) takesRequests() bool {
	return n.running() && n.core.Self().State != membership.Joining && n.holder.leaving == 0
}

func (v *visit) inquire() {
	for _, c := range v.checks {
		if !c.over {
			c.from.gateway.inquire(c)
		}
	}
}

func (v *visit) finishIfAnswered() {
	if !slices.ContainsFunc(v.checks, func(c *check) bool { return !c.heard }) {
		v.finish()
	}
}

func (v *visit) finish() {
	if v.finished {
		return
	}
	v.finished = true
	n := v.checks[0].from
	for _, c := range v.checks {
		c.over = true
	}
	results := n.gateway.finish(v.checks)
	v.allowed = !slices.ContainsFunc(results, func(r owner.Result) bool { return !r.Verdict.Allowed })
	for i, c := range v.checks {
		if !c.heard && !results[i].Verdict.Allowed {
			n.w.metering.judgeWait(c, &results[i].Verdict)
		}
	}
}

// judgeWait checks a denial by on_failure. A user's only request is never over the limit. And a user must wait for
// long only if the other requests can have used up the limit, each of them in a copy and in its tally.
func (o *metering) judgeWait(c *check, v *limit.Verdict) {
	m := c.key.meter
	others := int64(len(m.checks) - 1)
	if others == 0 && m.old.OnFailure != limit.FailDeny {
		o.w.wrong("%s denies the only request for %s", c.from.id, m.name)
	}
	if v.RetryAfter > time.Second && 2*others < m.old.Limit {
		o.w.wrong("%s asks for a wait of %v after %d of %d requests for %s", c.from.id, v.RetryAfter, others, m.old.Limit, m.name)
	}
}

// judgeExactly compares a meter's usage with its allowed requests.
func (o *metering) judgeExactly(m *meter) {
	var allowed, charged int64
	for i, c := range m.checks {
		counted := c.verdict.Allowed
		switch {
		case c.visit.allowed && !counted:
			o.exact.Uncounted++
		case !c.visit.allowed && counted && c.heard:
			o.exact.TimelyRefunds++
		case !c.visit.allowed && counted:
			o.exact.LateRefunds++
		}
		if i == 0 && m.old.Limit == 1 && counted && !c.heard {
			o.exact.OwnCharges++
		}
		if c.visit.allowed {
			allowed++
		}
		if c.visit.allowed || counted {
			charged++
		}
	}
	used, least := m.countedAt(o.w.holder(m.partition)), allowed
	if m.old.Algorithm == limit.TokenBucket && charged > 2*m.old.Limit { // a bucket owes at most one more limit
		least = min(allowed, m.old.Limit)
	}
	if used < least || used > allowed {
		o.w.wrong("%s (%v, limit %d, on_failure %v): the usage is %d after %d allowed requests",
			m.name, m.old.Algorithm, m.old.Limit, m.old.OnFailure, used, allowed)
	}
}

// countedAt is like usedAt, but also counts usage beyond the limit.
func (m *meter) countedAt(n *node) int64 {
	now := n.clock()
	for _, e := range n.table.ExportThese(m.partition, now, []owner.ID{m.id}) {
		return m.old.Counted(m.old.Receive(e.State, now), now)
	}
	return 0
}

// Delays makes some links slow and stalls some nodes, once a second, and each time too briefly for a takeover.
func Delays(w *world) {
	for at := w.now; at < calmFor+faultsFor; at += s {
		w.after(at-w.now, func() {
			for range w.between(1, 3) {
				w.delayOnce()
			}
		})
	}
}

// LongStalls stalls one node after the other, for so long that each has to acquire its own partitions again.
func LongStalls(w *world) {
	for at := w.now; at < calmFor+faultsFor-s; at += 2 * s {
		w.after(at-w.now, func() {
			n := w.nodes[w.rand.IntN(len(w.nodes))]
			// The receipts of one replica are late, so the node stalls with charges that it has not confirmed.
			w.heldUntil[link{w.nodes[w.rand.IntN(len(w.nodes))], n}] = w.now + patience
			w.after(patience/2, func() { w.stall(n, w.between(longestDelay, longestStall)) })
		})
	}
}

func (w *world) delayOnce() {
	a, b := w.nodes[w.rand.IntN(len(w.nodes))], w.nodes[w.rand.IntN(len(w.nodes))]
	lasts := w.between(patience/2, longestDelay)
	switch {
	case a != b:
		w.happened("messages from %s to %s are held up for %d ms", a.id, b.id, lasts/ms)
		w.heldUntil[link{a, b}] = w.now + lasts
	case a.running():
		w.stall(a, lasts)
	}
}

// Moves has a node join, leave or restart, one after the other, for as long as there are faults. Each move comes with
// a delay, so that counters move while answers are late.
func Moves(w *world) {
	for at := w.now; at < calmFor+faultsFor-s; at += w.between(200*ms, 800*ms) {
		w.after(at-w.now, func() {
			w.delayOnce()
			move := []Fault{Join, Leave, Restart, Restart}[w.rand.IntN(4)]
			move(w)
		})
	}
}
