// Package reports is internal machinery that makes sure that a counter ends up with the cost of exactly the allowed
// requests. It has the requests counted that on_failure allowed, and it gives back what was counted for requests that
// were denied.
//
// A [Queue] collects their costs by counter. It turns the costs into charges in the node's [hold.Registry], which
// delivers them like the cost of a hold: with an id, until the owner answers. The package has no clock and no
// network, so that the simulation can run it.
//
// This package carries no promise of compatibility.
package reports

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// DefaultMemory is room for the reports of about 150,000 counters with short names.
	DefaultMemory = 32 << 20

	counterBytes = 176 // of a counter and its entries in the maps, without its name
	reportBytes  = 40
	ruleBytes    = 320 // of a rule that was copied for one call
	doubtBytes   = 288 // without the counter's name
)

// Config has the settings of a Queue.
type Config struct {
	Partitions int
	Memory     int64 // in bytes; 0 means DefaultMemory
	// RefundLost, unless it is nil, is called when there is no room for a refund. It must not call the Queue.
	RefundLost func()
}

// A Queue has the costs that have not been passed to the registry yet. It is safe for concurrent use.
type Queue struct {
	memory  int64
	used    atomic.Int64 // bytes; written under mu
	dropped atomic.Int64
	filled  chan struct{}

	refundLost func()
	registry   Registry

	mu       sync.Mutex
	counters map[counterKey]*counter
	lanes    []lane // by partition
	doubts   []doubt
	nextLane int // where Send begins, so that all partitions get their turn
}

type counterKey struct {
	id     owner.ID
	denied bool
}

// A counter has the reports of one counter's allowed or denied requests, oldest first.
type counter struct {
	key     counterKey
	name    []byte
	rule    *algorithm.Rule
	reports []report
}

// A report is the cost of requests that were made at nearly the same time. It counts as of the first request.
type report struct {
	cost      int64
	refund    hold.RefundKind // NoRefund if the requests were allowed
	at        int64
	openUntil int64 // requests before this time are merged into the report

	// rule is that of the first request, if the request fixes the length of its window. Otherwise it is nil, and the
	// report follows the counter's rule.
	rule *algorithm.Rule
}

func newReport(at int64, c *owner.Call, refund hold.RefundKind) report {
	r := report{cost: c.Cost, refund: refund, at: at, openUntil: openUntil(c.Rule, at)}
	if c.Rule.Length > 0 {
		r.rule = c.Rule
	}
	return r
}

func (r *report) bytes() int {
	if r.rule != nil && r.rule.Length != r.rule.Window {
		return reportBytes + ruleBytes
	}
	return reportBytes
}

// oldestRule returns the rule of the counter's oldest report.
func (k *counter) oldestRule() *algorithm.Rule { return cmp.Or(k.reports[0].rule, k.rule) }

// NewQueue returns an empty Queue.
func NewQueue(cfg Config) *Queue {
	cfg.Memory = cmp.Or(cfg.Memory, DefaultMemory)
	if cfg.RefundLost == nil {
		cfg.RefundLost = func() {}
	}
	return &Queue{memory: cfg.Memory, refundLost: cfg.RefundLost, lanes: make([]lane, cfg.Partitions), filled: make(chan struct{}, 1)}
}

// Connect sets the registry that delivers the reports. Call it once, before the queue is used.
func (q *Queue) Connect(registry Registry) { q.registry = registry }

// Filled receives when the queue has ceased to be empty.
func (q *Queue) Filled() <-chan struct{} { return q.filled }

// IsEmpty reports whether everything has been passed to the registry.
func (q *Queue) IsEmpty() bool { return q.used.Load() == 0 }

// Bytes returns the memory that the waiting reports take.
func (q *Queue) Bytes() int64 { return q.used.Load() }

// Dropped returns the total cost of the allowed requests for which the queue had no room.
func (q *Queue) Dropped() int64 { return q.dropped.Load() }

// Add records a call that on_failure has allowed, and that no owner has counted. It keeps nothing of c.
func (q *Queue) Add(now int64, c *owner.Call) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.addAllowed(now, c)
}

func (q *Queue) addAllowed(at int64, c *owner.Call) {
	if !q.add(c, newReport(at, c, hold.NoRefund), q.memory) {
		q.dropped.Add(c.Cost)
	}
}

// add gives the counter of a call another report. It returns false if the queue would then exceed the given memory.
func (q *Queue) add(c *owner.Call, added report, memory int64) bool {
	key := counterKey{id: c.ID, denied: added.refund != hold.NoRefund}
	k := q.counters[key]
	if k != nil && k.merge(&added) {
		k.rule = c.Rule
		return true
	}
	size := added.bytes()
	if k == nil {
		size += counterBytes + len(c.Counter)
	}
	if !q.reserve(size, memory) {
		return false
	}
	if k == nil {
		k = q.newCounter(key, c)
	}
	k.rule = c.Rule
	k.insert(added)
	return true
}

// reserve takes so many bytes, unless the queue would then exceed the given memory.
func (q *Queue) reserve(bytes int, memory int64) bool {
	if q.used.Load()+int64(bytes) > memory {
		return false
	}
	if q.IsEmpty() {
		timing.Signal(q.filled)
	}
	q.used.Add(int64(bytes))
	return true
}

func (q *Queue) release(bytes int) { q.used.Add(-int64(bytes)) }

func (q *Queue) newCounter(key counterKey, c *owner.Call) *counter {
	if q.counters == nil {
		q.counters = map[counterKey]*counter{}
	}
	k := &counter{key: key, name: slices.Clone(c.Counter)}
	q.counters[key] = k
	list := &q.lanes[c.Partition].allowed
	if key.denied {
		list = &q.lanes[c.Partition].denied
	}
	list.counters = append(list.counters, k)
	return k
}

// openUntil returns for how long later requests may be merged with a request: for 1% of the rule's window, but
// not into the next window.
func openUntil(rule *algorithm.Rule, at int64) int64 {
	endOfWindow := rule.Reserved(algorithm.State{}, at, 1).Until
	return min(endOfWindow, at+int64(rule.Cycle()/100))
}

// merge adds a report to an open report of the same kind, and returns false if there is no such report.
func (k *counter) merge(added *report) bool {
	for i := len(k.reports) - 1; i >= 0 && added.at < k.reports[i].openUntil; i-- {
		r := &k.reports[i]
		if added.at >= r.at && added.refund == r.refund {
			r.cost = min(r.cost+added.cost, limit.MaxCost)
			return true
		}
	}
	return false
}

// insert keeps the reports in order. A call that was in doubt arrives after later calls.
func (k *counter) insert(r report) {
	i := len(k.reports)
	for i > 0 && k.reports[i-1].at > r.at {
		i--
	}
	k.reports = slices.Insert(k.reports, i, r)
}

// Forget drops the reports of a counter that was reset.
func (q *Queue) Forget(id owner.ID) {
	if q.IsEmpty() {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, denied := range []bool{false, true} {
		k := q.counters[counterKey{id, denied}]
		for k != nil && len(k.reports) > 0 { // it stays in its lane until its turn comes
			q.dropOldest(k)
		}
	}
	q.removeDoubts(func(d *doubt) bool { return d.call.ID == id })
}

// Cancel takes a refunded cost out of a counter's reports that no owner has acknowledged. It changes nothing and
// returns false if there are no such reports, or if they are too small.
func (q *Queue) Cancel(refund *owner.Call) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.cancelWaiting(refund.ID, refund.Cost) || q.cancelDoubt(refund.ID, refund.Cost) {
		return true
	}
	return q.registry.Reduce(refund.ID, refund.Partition, refund.Cost)
}

// cancelWaiting takes a refunded cost out of the latest reports that have not been sent.
func (q *Queue) cancelWaiting(id owner.ID, cost int64) bool {
	k := q.counters[counterKey{id: id}]
	if k == nil || k.total() < cost {
		return false
	}
	for cost > 0 {
		last := len(k.reports) - 1
		taken := min(cost, k.reports[last].cost)
		cost -= taken
		k.reports[last].cost -= taken
		if k.reports[last].cost == 0 {
			q.release(k.reports[last].bytes())
			k.reports = k.reports[:last]
		}
	}
	return true
}

// total returns the cost of all reports, or limit.MaxCost if it is higher.
func (k *counter) total() (cost int64) {
	for _, r := range k.reports {
		cost = min(cost+r.cost, limit.MaxCost)
	}
	return cost
}

// Registry delivers charges. *hold.Registry implements it.
type Registry interface {
	Charge(counter []byte, rule *algorithm.Rule, cost, allowedAt int64) *hold.Hold
	Refund(counter []byte, rule *algorithm.Rule, cost, chargedAt int64, kind hold.RefundKind) *hold.Hold
	Send(charge *hold.Hold)
	IsOver(charge *hold.Hold) bool
	Reduce(id owner.ID, partition int, cost int64) bool
}
