package fallback

import (
	"cmp"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/ring"
)

func ruleOf(t testing.TB, spec limit.Spec) *algorithm.Rule {
	t.Helper()
	r, err := algorithm.NewRule(spec)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func daily(t testing.TB, n int64) *algorithm.Rule {
	return ruleOf(t, limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: n, Window: 24 * time.Hour})
}

// blockOf returns the rule that records the blocks of another rule.
func blockOf(t testing.TB, r *algorithm.Rule) *algorithm.Rule {
	t.Helper()
	if err := r.SetBlockFor(time.Hour); err != nil {
		t.Fatal(err)
	}
	return r.Block()
}

func withFailure(r *algorithm.Rule, f limit.OnFailure) *algorithm.Rule {
	r.OnFailure = f
	return r
}

func ringOf(t testing.TB, ids ...membership.NodeID) *ring.Ring {
	t.Helper()
	r, err := ring.New(ring.Params{Partitions: 16, VirtualNodes: 20, Load: 1.25}, ids)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// A rig is one gateway among three nodes. All counters are in partition 0. The rig records what the Decider does.
type rig struct {
	*Decider
	t   *testing.T
	now int64

	self, owner, standby membership.NodeID
	rings                History
	sharers              int
	redirected           bool
	tables               map[membership.NodeID]*owner.Table
	shareTable           *leakyTable
	checks               uint32

	told     []string      // corrections for other nodes
	toldAge  time.Duration // of the latest correction
	reported int64         // the cost that no owner can count
	doubts   []func() (counted, known bool)
	refunds  []refund
	canceled bool // the answer to Cancel
}

type refund struct {
	cost, chargedAt int64
	outcome         func() (hold.RefundKind, bool)
}

// leakyTable is a table of shares that may be full, or may forget all shares.
type leakyTable struct {
	*owner.Table
	leaks, full bool
}

func (l *leakyTable) MayForget(owner.ID) bool { return l.leaks }

func (l *leakyTable) Decide(now int64, c *owner.Call, v *limit.Verdict) error {
	if l.full {
		return owner.ErrFull
	}
	return l.Table.Decide(now, c, v)
}

type role int

const (
	asGateway role = iota // the node has no copy
	asStandby
	asOwner
)

func newRig(t *testing.T, as role, change ...func(*Config)) *rig {
	r := &rig{t: t, now: int64(1_700_000_000 * time.Second), sharers: 3, tables: map[membership.NodeID]*owner.Table{}}
	nodes := ringOf(t, "a", "b", "c")
	r.rings = r.rings.With(nodes, r.now)
	r.owner, r.standby = r.rings.Owner(0), r.rings.Standbys(0)[0]
	for _, id := range nodes.Nodes() {
		r.tables[id] = r.newTable(owner.None)
		if id != r.owner && id != r.standby {
			r.self = id
		}
	}
	r.self = map[role]membership.NodeID{asGateway: r.self, asStandby: r.standby, asOwner: r.owner}[as]
	r.tables[r.owner] = r.newTable(owner.Holding)
	r.tables[r.standby] = r.newTable(owner.Replica)
	r.shareTable = &leakyTable{Table: r.newTable(owner.Holding)}
	own := r.tables[r.self]
	cfg := Config{Cluster: r, Known: own, Copies: own, Shares: r.shareTable, Reports: r, Refunds: (*refundRecorder)(r), Capacity: 3000, Denials: 64}
	for _, f := range change {
		f(&cfg)
	}
	r.Decider = New(cfg)
	return r
}

func (r *rig) newTable(phase owner.Phase) *owner.Table {
	table := owner.NewTable(owner.Config{Partitions: 1, Now: func() int64 { return r.now }})
	table.SetPhase(0, phase)
	table.MarkComplete(0)
	return table
}

func (r *rig) Self() membership.NodeID      { return r.self }
func (r *rig) Sharers() int                 { return r.sharers }
func (r *rig) Rings() History               { return r.rings }
func (r *rig) IsRedirected(int64, int) bool { return r.redirected }
func (r *rig) Add(_ int64, c *owner.Call)   { r.reported += c.Cost }
func (r *rig) Cancel(*owner.Call) bool      { return r.canceled }

func (r *rig) AddUnlessCounted(_ int64, _ *owner.Call, outcome func() (counted, known bool)) {
	r.doubts = append(r.doubts, outcome)
}

func (r *rig) Tell(now int64, to membership.NodeID, c *owner.Call) {
	step := map[owner.TallyStep]string{owner.TallyRefund: "refund", owner.TallySpend: "spend", owner.TallyConfirm: "confirm"}[c.Step]
	r.told = append(r.told, fmt.Sprintf("%s %s %d", r.nameOf(to), step, c.Cost))
	r.toldAge = c.Age
	if table := r.tables[to]; table != nil {
		table.Decide(now, c, new(limit.Verdict))
	}
}

func (r *rig) nameOf(id membership.NodeID) string {
	return cmp.Or(map[membership.NodeID]string{r.owner: "owner", r.standby: "standby"}[id], string(id))
}

type refundRecorder rig

func (r *refundRecorder) Refund(_, chargedAt int64, c *owner.Call, outcome func() (hold.RefundKind, bool)) {
	r.refunds = append(r.refunds, refund{c.Cost, chargedAt, outcome})
}

// refunded returns the cost of the refunds whose charges are known by now.
func (r *rig) refunded() (cost int64) {
	for _, each := range r.refunds {
		if counted, _ := each.outcome(); counted != hold.NoRefund {
			cost += each.cost
		}
	}
	return cost
}

func (r *rig) pass(d time.Duration) { r.now += int64(d) }

// take returns a call as the router would make it.
func (r *rig) take(name string, rule *algorithm.Rule, cost int64) owner.Call {
	c := owner.Call{ID: owner.Seed(1).ID([]byte(name)), Charge: algorithm.Charge{Counter: []byte(name), Rule: rule, Cost: cost}}
	if NeedsCheckID(&c) {
		r.checks++
		c.Check = owner.NewCheckID(1 + r.checks)
	}
	return c
}

// count has the owner decide a call.
func (r *rig) count(c owner.Call) (v limit.Verdict) {
	r.t.Helper()
	if err := r.tables[r.owner].Decide(r.now, &c, &v); err != nil {
		r.t.Fatal(err)
	}
	return v
}

// replicate sends all counters and checks to the standby.
func (r *rig) replicate() {
	entries, _, _ := r.tables[r.owner].Export(0, r.now, 0, 100)
	ids, _ := r.tables[r.owner].ExportChecks(0, 0)
	r.tables[r.standby].ImportChecks(0, ids)
	r.tables[r.standby].Import(0, r.now, entries)
}

var errDown = errors.New("the node cannot be reached")

func noOverload() bool { return false }

// inquire sends the looks for a call. Only the given nodes answer.
func (r *rig) inquire(c *owner.Call, state OwnerState, answering ...membership.NodeID) *Inquiry {
	q, probes := r.Inquire(r.now, c, Delay{Owner: state, MayAsk: true, FromOverload: noOverload})
	for _, p := range probes {
		var v limit.Verdict
		err := errDown
		for _, node := range answering {
			if look := p.Look(); node == p.Node {
				err = r.tables[node].Decide(r.now, &look, &v)
			}
		}
		p.Answer(&v, err)
	}
	return q
}

// A lateError is the error of a call whose answer may still come.
type lateError struct {
	fate      batch.Fate
	confirmed bool
}

func (*lateError) Error() string      { return "late" }
func (e *lateError) Fate() batch.Fate { return e.fate }
func (e *lateError) Confirmed() bool  { return e.confirmed }

// A part is one call of a request, and what is known of it at the deadline.
type part struct {
	call   owner.Call
	result owner.Result
	Failure
}

func (r *rig) request(parts []part) *Request {
	request := &Request{Began: r.now, Failure: func(k int) Failure { return parts[k].Failure }}
	for _, p := range parts {
		request.Calls = append(request.Calls, p.call)
		request.Results = append(request.Results, p.result)
	}
	return request
}

// finish decides a request, and sends the corrections that are known.
func (r *rig) finish(parts ...part) []owner.Result {
	request := r.request(parts)
	r.Finish(r.now, request)
	for _, p := range parts {
		if p.Inquiry != nil {
			p.Inquiry.Correct(r.now)
		}
	}
	return request.Results
}

// failed returns a call whose owner has failed with the error, after the given nodes have answered its looks.
func (r *rig) failed(c owner.Call, err error, answering ...membership.NodeID) part {
	return part{c, owner.Result{Err: err}, Failure{Inquiry: r.inquire(&c, Unreachable, answering...)}}
}

// fail decides a request of one call whose owner is down.
func (r *rig) fail(c owner.Call, answering ...membership.NodeID) limit.Verdict {
	return r.finish(r.failed(c, errDown, answering...))[0].Verdict
}

// denial is a call that its owner has denied in time.
func (r *rig) denial() part {
	return part{call: r.take("another", daily(r.t, 1), 1), result: owner.Result{Verdict: limit.Verdict{Limit: 1, RetryAfter: time.Hour}}}
}

// allowed returns how many of 20 calls are allowed.
func (r *rig) allowed(name string, rule *algorithm.Rule, answering ...membership.NodeID) (n int) {
	for range 20 {
		if r.fail(r.take(name, rule, 1), answering...).Allowed {
			n++
		}
	}
	return n
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}
