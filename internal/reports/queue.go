// Package reports makes sure that the requests which on_failure allows are counted in the end.
//
// A [Queue] collects their costs by counter. It turns the costs into charges in the node's [hold.Registry], which
// delivers them like the cost of a hold: with an id, until the owner answers. The package has no clock and no
// network, so that the simulation can run it.
package reports

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// DefaultMemory is room for the reports of about 150,000 counters with short names.
	DefaultMemory = 32 << 20

	counterBytes = 160 // of a counter and its entries in the maps, without its name
	reportBytes  = 32
	ruleBytes    = 320 // of a rule that was copied for one call
	doubtBytes   = 256 // without the counter's name

	// MaxDoubt is how long a queue waits to learn whether an owner has counted a call after its deadline. If
	// the owner's process has crashed, the doubt ends at once.
	MaxDoubt = 30 * time.Second
)

// Config has the settings of a Queue.
type Config struct {
	Partitions int
	Memory     int64 // in bytes; 0 means DefaultMemory
}

// A Queue has the costs that have not been passed to the registry yet. It is safe for concurrent use.
type Queue struct {
	memory  int64
	used    atomic.Int64 // bytes; written under mu
	dropped atomic.Int64
	filled  chan struct{}

	mu       sync.Mutex
	counters map[owner.ID]*counter
	lanes    []lane // by partition
	doubts   []doubt
	registry Registry // to which Send has passed reports; nil before that
	nextLane int      // where Send begins, so that all partitions get their turn
}

// A counter has the reports of one counter, oldest first.
type counter struct {
	id      owner.ID
	name    []byte
	rule    *limit.Rule
	reports []report
}

// A report is the cost of requests that were allowed at nearly the same time. It counts as of the first request.
type report struct {
	cost      int64
	allowedAt int64
	openUntil int64 // requests before this time are merged into the report

	// rule is that of the first request, if the request fixes the length of its window. Otherwise it is nil, and the
	// report follows the counter's rule.
	rule *limit.Rule
}

func newReport(allowedAt int64, c *owner.Call) report {
	r := report{cost: c.Cost, allowedAt: allowedAt, openUntil: openUntil(c.Rule, allowedAt)}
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
func (k *counter) oldestRule() *limit.Rule { return cmp.Or(k.reports[0].rule, k.rule) }

// A doubt is an allowed call that was sent to an owner, which may still count it.
type doubt struct {
	call      owner.Call
	allowedAt int64
	outcome   func() (counted, known bool)
}

// NewQueue returns an empty Queue.
func NewQueue(cfg Config) *Queue {
	if cfg.Memory == 0 {
		cfg.Memory = DefaultMemory
	}
	return &Queue{memory: cfg.Memory, lanes: make([]lane, cfg.Partitions), filled: make(chan struct{}, 1)}
}

// Filled receives when the queue has ceased to be empty.
func (q *Queue) Filled() <-chan struct{} { return q.filled }

// IsEmpty reports whether everything has been passed to the registry.
func (q *Queue) IsEmpty() bool { return q.used.Load() == 0 }

// Bytes returns the memory that the waiting reports take.
func (q *Queue) Bytes() int64 { return q.used.Load() }

// Dropped returns the total cost for which the queue had no room.
func (q *Queue) Dropped() int64 { return q.dropped.Load() }

// Add records a call that on_failure has allowed, and that no owner has counted. It keeps nothing of c.
func (q *Queue) Add(now int64, c *owner.Call) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.add(now, c)
}

// AddUnlessCounted is like Add for a call that its owner has received and may yet answer. The queue polls
// outcome, which must not block. If the outcome is not known within MaxDoubt, the call is reported.
func (q *Queue) AddUnlessCounted(now int64, c *owner.Call, outcome func() (counted, known bool)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.reserve(doubtBytes+len(c.Counter), c.Cost) {
		return
	}
	call := *c
	call.Counter = slices.Clone(c.Counter)
	q.doubts = append(q.doubts, doubt{call: call, allowedAt: now, outcome: outcome})
}

func (q *Queue) add(allowedAt int64, c *owner.Call) {
	k := q.counters[c.ID]
	if k != nil && k.merge(allowedAt, c.Cost) {
		k.rule = c.Rule
		return
	}
	added := newReport(allowedAt, c)
	size := added.bytes()
	if k == nil {
		size += counterBytes + len(c.Counter)
	}
	if !q.reserve(size, c.Cost) {
		return
	}
	if k == nil {
		k = q.newCounter(c)
	}
	k.rule = c.Rule
	k.insert(added)
}

// reserve takes memory. If there is none, it counts the cost as dropped and returns false.
func (q *Queue) reserve(bytes int, cost int64) bool {
	if q.used.Load()+int64(bytes) > q.memory {
		q.dropped.Add(cost)
		return false
	}
	if q.IsEmpty() {
		select {
		case q.filled <- struct{}{}:
		default:
		}
	}
	q.used.Add(int64(bytes))
	return true
}

func (q *Queue) release(bytes int) { q.used.Add(-int64(bytes)) }

func (q *Queue) newCounter(c *owner.Call) *counter {
	if q.counters == nil {
		q.counters = map[owner.ID]*counter{}
	}
	k := &counter{id: c.ID, name: slices.Clone(c.Counter)}
	q.counters[c.ID] = k
	lane := &q.lanes[c.Partition]
	lane.waiting = append(lane.waiting, k)
	return k
}

// openUntil returns for how long later requests may be merged with a request: for 1% of the rule's window, but
// not into the next window.
func openUntil(rule *limit.Rule, allowedAt int64) int64 {
	endOfWindow := rule.Reserved(limit.State{}, allowedAt, 1).Until
	return min(endOfWindow, allowedAt+int64(rule.Cycle()/100))
}

// merge adds a cost to the report that is open at the given time, and returns false if there is no such report.
func (k *counter) merge(allowedAt, cost int64) bool {
	for i := len(k.reports) - 1; i >= 0 && allowedAt < k.reports[i].openUntil; i-- {
		r := &k.reports[i]
		if allowedAt >= r.allowedAt {
			r.cost = min(r.cost+cost, limit.MaxCost)
			return true
		}
	}
	return false
}

// insert keeps the reports in order. A call that was in doubt arrives after later calls.
func (k *counter) insert(r report) {
	i := len(k.reports)
	for i > 0 && k.reports[i-1].allowedAt > r.allowedAt {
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
	if k := q.counters[id]; k != nil { // it stays in its lane until its turn comes
		for i := range k.reports {
			q.release(k.reports[i].bytes())
		}
		k.reports = nil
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
	return q.registry != nil && q.registry.Reduce(refund.ID, refund.Partition, refund.Cost)
}

// cancelWaiting takes a refunded cost out of the latest reports that have not been sent.
func (q *Queue) cancelWaiting(id owner.ID, cost int64) bool {
	k := q.counters[id]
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

// cancelDoubt takes a refunded cost out of a call that is in doubt. If the owner counts that call after all,
// the refund is lost.
func (q *Queue) cancelDoubt(id owner.ID, cost int64) bool {
	i := slices.IndexFunc(q.doubts, func(d doubt) bool { return d.call.ID == id && d.call.Cost >= cost })
	if i < 0 {
		return false
	}
	if counted, _ := q.doubts[i].outcome(); counted {
		return false // the owner has to refund it
	}
	q.doubts[i].call.Cost -= cost
	return true
}

// total returns the cost of all reports, or limit.MaxCost if it is higher.
func (k *counter) total() (cost int64) {
	for _, r := range k.reports {
		cost = min(cost+r.cost, limit.MaxCost)
	}
	return cost
}

// resolveDoubts queues the calls that their owners have not counted, or that were allowed before giveUpAt.
func (q *Queue) resolveDoubts(giveUpAt int64) {
	var uncounted []doubt
	q.removeDoubts(func(d *doubt) bool {
		counted, known := d.outcome()
		if !known && d.allowedAt >= giveUpAt {
			return false
		}
		if !counted && d.call.Cost > 0 {
			uncounted = append(uncounted, *d)
		}
		return true
	})
	for i := range uncounted {
		q.add(uncounted[i].allowedAt, &uncounted[i].call)
	}
}

func (q *Queue) removeDoubts(remove func(*doubt) bool) {
	q.doubts = slices.DeleteFunc(q.doubts, func(d doubt) bool {
		if !remove(&d) {
			return false
		}
		q.release(doubtBytes + len(d.call.Counter))
		return true
	})
	if len(q.doubts) == 0 {
		q.doubts = nil
	}
}

// Registry delivers charges. *hold.Registry implements it.
type Registry interface {
	Charge(counter []byte, rule *limit.Rule, cost, allowedAt int64) *hold.Hold
	Send(charge *hold.Hold)
	IsOver(charge *hold.Hold) bool
	Reduce(id owner.ID, partition int, cost int64) bool
}
