package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/forward/fallback/reports"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// reporter is the part of a holder that delivers fallback reports. The queue and the registry are the real ones.
type reporter struct {
	queue    *reports.Queue
	owed     map[*meter]int64 // requests that on_failure allowed, and that no owner has acknowledged
	answered map[uint64]bool  // reports, by serial
	ages     map[uint64]int64 // the true age of each report when it was last sent
	adopted  []*holder        // of nodes that have left
	handedOn bool
	deciding *check // the latest check of a meter that has timed out
}

func newReporter(partitions int, registry *hold.Registry) reporter {
	queue := reports.NewQueue(reports.Config{Partitions: partitions})
	queue.Connect(registry)
	return reporter{
		queue:    queue,
		owed:     map[*meter]int64{},
		answered: map[uint64]bool{},
		ages:     map[uint64]int64{},
	}
}

func (h *holder) withAdopted() []*holder { return append([]*holder{h}, h.adopted...) }

func (h *holder) trueAge(c *owner.Call) int64 { return h.ages[c.Hold.Serial] }

// meteredReports passes the reports of meters to a holder's queue, and keeps the oracle's accounts of them.
// Other keys send no reports.
type meteredReports struct{ h *holder }

func (r meteredReports) Cancel(*owner.Call) bool { return false }

func (r meteredReports) Add(now int64, call *owner.Call) {
	if r.owe(call) {
		r.h.queue.Add(now, call)
	}
}

func (r meteredReports) AddUnlessCounted(now int64, call *owner.Call, outcome func() (counted, known bool)) {
	h, c := r.h, r.h.deciding
	if !r.owe(call) {
		return
	}
	m := h.n.w.metering.meterOf(call)
	if c != nil {
		c.followed = true
	}
	h.queue.AddUnlessCounted(now, call, func() (counted, known bool) {
		counted, known = outcome()
		if counted && c != nil {
			c.knownCounted = c.fate != batch.Unknown
			h.owed[m]--
		}
		return counted, known
	})
}

// owe records that a call has to be reported, and says whether to queue it.
func (r meteredReports) owe(call *owner.Call) bool {
	w := r.h.n.w
	m := w.metering.meterOf(call)
	if m == nil {
		return false
	}
	r.h.owed[m]++
	if c := r.h.deciding; c != nil {
		c.knownCounted = c.toldCounted
	}
	return w.cfg.flaw != unreportedFallbacks
}

func (r meteredReports) Refund(now, chargedAt int64, call *owner.Call, outcome func() (hold.RefundKind, bool)) {
	w := r.h.n.w
	if w.metering.meterOf(call) != nil && w.cfg.flaw != noRefundReports {
		r.h.queue.Refund(now, chargedAt, call, outcome)
	}
}

// sendReport makes one attempt to deliver a report.
func (h *holder) sendReport(call owner.Call, first bool) {
	n, w := h.n, h.n.w
	m := w.metering.meterOf(&call)
	h.ages[call.Hold.Serial] = int64(call.Age)
	if w.cfg.flaw == agelessReports {
		call.Age = 1
	}
	call.ID, call.Partition = m.id, m.partition
	e := &errand{call: call, direct: first, reporter: h, sentAt: w.now, answer: func(limit.Verdict) {
		h.registry.Acknowledge(call.Hold.Serial)
		if !h.answered[call.Hold.Serial] && call.Mode == algorithm.Settle {
			h.answered[call.Hold.Serial] = true
			h.owed[m] = max(0, h.owed[m]-call.Cost)
		}
	}}
	c := &check{key: &m.key, from: n, run: n.boots, deadline: w.now + patience, errand: e}
	w.after(patience, func() { c.over = true })
	c.look()
}

// serveReport decides a report, as the owner. The answer waits for the replica.
func (n *node) serveReport(c *check) {
	w, e, m := n.w, c.errand, c.key.meter
	call := e.call
	if w.cfg.flaw == noTrace {
		call.Hold.Serial = w.rand.Uint64()
	}
	before := m.usedAt(n)
	err := n.table.Decide(n.clock(), &call, new(limit.Verdict))
	if err != nil {
		w.wrong("%s does not decide for %s: %v", n.id, m.name, err)
	}
	added := m.usedAt(n) - before
	w.note("%d %s: report %d.%d adds %d to %s\n", w.now, n.id, call.Hold.Requester, call.Hold.Serial, added, m.name)
	m.chargeHistory(w.now, added)
	w.metering.judgeReport(m, n, e.reporter, &e.call, e.sentAt, added)
	n.replyWhenReplicated(c, call.Cost, n.errandReply(c, limit.Verdict{Allowed: true}))
}

// forget does what a node does when it is told of a reset.
func (h *holder) forget(m *meter) {
	if h.n.w.cfg.flaw == agelessReports { // then nothing but the age could stop a report
		return
	}
	h.n.table.NoteReset(h.n.clock(), m.id)
	h.queue.Forget(m.id)
	for _, each := range h.withAdopted() {
		each.registry.DropCharges(m.id, m.partition)
		each.owed[m] = 0
	}
}

// hasReported reports whether the owners have everything that this process has to report.
func (h *holder) hasReported() bool {
	pending := func(h *holder) bool { return h.registry.Len() > 0 }
	return h.queue.IsEmpty() && !slices.ContainsFunc(h.withAdopted(), pending)
}

// handOn passes the reports of a leaving node to a node that serves. If it can reach none, they are lost as in a crash.
func (h *holder) handOn() {
	w := h.n.w
	serves := func(n *node) bool {
		return n != h.n && !n.forwards && w.touch(h.n, n) && n.core.Self().State == membership.Serving
	}
	i := slices.IndexFunc(w.nodes, serves)
	if w.metering == nil || i < 0 {
		return
	}
	h.handedOn = true
	if w.cfg.flaw == keptReports {
		return
	}
	h.queue.Flush(h.n.clock())
	for _, each := range h.withAdopted() {
		costs := each.registry.ExportCosts(h.n.clock())
		each.registry.Discard()
		if len(costs) > 0 {
			w.metering.HandedOn += len(costs)
			w.nodes[i].holder.adopt(each, costs)
		}
	}
}

// adopt continues the reports of another holder.
func (h *holder) adopt(from *holder, costs []hold.Kept) {
	adopted := &holder{n: h.n, id: from.id, holders: h.holders, busy: map[*node]int64{}}
	adopted.registry = hold.NewAdopter(adopted.registryConfig())
	adopted.reporter = newReporter(h.n.w.cfg.Partitions, adopted.registry)
	adopted.owed = from.owed
	for _, k := range costs {
		adopted.registry.Adopt(k.Parts)
	}
	h.adopted = append(h.adopted, adopted)
	adopted.tend()
}
