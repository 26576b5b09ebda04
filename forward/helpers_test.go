package forward

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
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

const (
	self  membership.NodeID = "a"
	other membership.NodeID = "b"
	third membership.NodeID = "c"
)

// params are those of a small ring.
var params = ring.Params{Partitions: 64, VirtualNodes: 20, Load: 1.25}

func ringOf(t testing.TB, ids ...membership.NodeID) *ring.Ring {
	t.Helper()
	r, err := ring.New(params, ids)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func ruleOf(t testing.TB, spec limit.Spec) *algorithm.Rule {
	t.Helper()
	r, err := algorithm.NewRule(spec)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// tokens is a token bucket of n a minute.
func tokens(t testing.TB, n int64) *algorithm.Rule {
	return ruleOf(t, limit.Spec{Algorithm: limit.TokenBucket, Limit: n, Window: time.Minute})
}

func withFailure(r *algorithm.Rule, f limit.OnFailure) *algorithm.Rule {
	r.OnFailure = f
	return r
}

// table holds all its partitions.
func table(partitions int, now func() int64) *owner.Table {
	t := owner.NewTable(owner.Config{Partitions: partitions, Now: now})
	for p := range partitions {
		t.SetPhase(p, owner.Holding)
	}
	return t
}

// tableLocal is a table that never lets anybody wait.
type tableLocal struct{ *owner.Table }

func (l tableLocal) Decide(now int64, c *owner.Call, v *limit.Verdict) (*batch.Inbox, error) {
	return nil, l.Table.Decide(now, c, v)
}

func (l tableLocal) DecideFrame(now, _ int64, calls []owner.Call, results []owner.Result, _ owner.Late, _ uint64) {
	l.Table.DecideFrame(now, calls, results)
}

func (tableLocal) Cancel(int, owner.Late) {}

// localFunc is a Local that is a function, and decides call by call.
type localFunc func(now, deadline int64, c *owner.Call, v *limit.Verdict) error

func (localFunc) Decide(int64, *owner.Call, *limit.Verdict) (*batch.Inbox, error) {
	return nil, owner.ErrNotHolder
}

func (f localFunc) DecideFrame(now, deadline int64, calls []owner.Call, results []owner.Result, _ owner.Late, _ uint64) {
	for i := range calls {
		results[i] = owner.Result{}
		results[i].Err = f(now, deadline, &calls[i], &results[i].Verdict)
	}
}

func (localFunc) Cancel(int, owner.Late) {}

// peerFunc is a peer that is a function, and answers before Ask returns. It has no replicas to look at.
type peerFunc func(c *owner.Call, deadline int64) (limit.Verdict, error)

func (f peerFunc) Ask(calls []owner.Call, _ bool, deadline int64, to *batch.Inbox, first int) {
	for i := range calls {
		a := batch.Answer{Err: owner.ErrNotHolder}
		if !calls[i].Look {
			a.Verdict, a.Err = f(&calls[i], deadline)
		}
		to.Put(first+i, &a)
	}
	to.Ring()
}

func fail(results []owner.Result, err error) {
	for i := range results {
		results[i] = owner.Result{Err: err}
	}
}

// witness records what an observer is told.
type witness struct {
	mu      sync.Mutex
	reasons map[string]int
	active  []bool
	hops    []time.Duration
	waits   []time.Duration
	strange int // answers with another ring's fingerprint
}

func (w *witness) ForwardFailed(reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.reasons == nil {
		w.reasons = map[string]int{}
	}
	w.reasons[reason]++
}

func (w *witness) Forwarded(took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hops = append(w.hops, took)
}

func (w *witness) Waited(took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waits = append(w.waits, took)
}

func (w *witness) RingMismatch() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.strange++
}

func (w *witness) FallbackActive(active bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active = append(w.active, active)
}

func (w *witness) told() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return fmt.Sprint(w.reasons, w.active)
}

func (w *witness) counts() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.reasons)
}

// answer is Decide with the verdict as a value.
func answer(t *owner.Table, c *owner.Call) (v limit.Verdict, err error) {
	err = t.Decide(wall(), c, &v)
	return v, err
}

// Decide is the router's with the charge and the verdict as values.
func (f *fixture) Decide(ctx context.Context, ch *algorithm.Charge) (v limit.Verdict, err error) {
	err = f.Router.Decide(ctx, &owner.Call{Charge: *ch}, &v)
	return v, err
}

// fixture is a router, and what it is made of.
type fixture struct {
	*Router
	local   *owner.Table
	witness *witness
	logs    *safeBuffer

	refunding sync.WaitGroup
	serial    atomic.Uint64
}

// Close ends the router, and waits for its refunds.
func (f *fixture) Close() {
	f.End(context.Background())
	f.refunding.Wait()
}

// backgroundRefunds makes one attempt to deliver each refund whose charge is known, and counts those that fail.
type backgroundRefunds struct{ *fixture }

func (f backgroundRefunds) Refund(now, chargedAt int64, c *owner.Call, outcome func() (hold.RefundKind, bool)) {
	if counted, _ := outcome(); counted == hold.NoRefund {
		return
	}
	refund := algorithm.Charge{Counter: slices.Clone(c.Counter), Rule: c.Rule, Cost: c.Cost, Mode: algorithm.Refund, Age: time.Duration(max(1, now-chargedAt))}
	refund.Hold = algorithm.HoldRef{Requester: 1, Serial: f.serial.Add(1), Kind: algorithm.Exact}
	id := c.ID
	f.refunding.Go(func() {
		f.DecideEach(context.Background(), []owner.Call{{Charge: refund}}, func(_ int, _ *limit.Verdict, err error) {
			if err != nil {
				f.witness.ForwardFailed(LostRefund)
			}
			f.Refunded(id)
		})
	})
}

func wall() int64 { return time.Now().UnixNano() }

func newFixture(t testing.TB, change func(*Config)) *fixture {
	t.Helper()
	f := &fixture{local: table(params.Partitions, wall), witness: &witness{}, logs: &safeBuffer{}}
	cfg := Config{
		Self: self, Local: tableLocal{f.local}, Known: f.local, Fallback: table(1, wall), Seed: owner.NewSharedSeed(1), Now: wall,
		Refunds: backgroundRefunds{f}, Observer: f.witness, Logger: slog.New(slog.NewTextHandler(f.logs, nil)),
	}
	if change != nil {
		change(&cfg)
	}
	f.Router = NewRouter(cfg)
	return f
}

// publish makes a ring of self and the peers' nodes, in which only they are
// asked.
func (f *fixture) publish(t testing.TB, peers map[membership.NodeID]Peer) {
	ids := []membership.NodeID{self}
	for id := range peers {
		ids = append(ids, id)
	}
	f.Publish(ringOf(t, ids...), self, func(id membership.NodeID) Peer { return peers[id] })
}

// nameOf is a counter that the node owns.
func (f *fixture) nameOf(t testing.TB, id membership.NodeID) []byte {
	t.Helper()
	for i := range 1000 {
		name := fmt.Appendf(nil, "counter-%d", i)
		if _, owner, _ := f.Locate(name); owner == id {
			return name
		}
	}
	t.Fatalf("%s owns nothing", id)
	return nil
}

func (f *fixture) take(t testing.TB, name []byte, rule *algorithm.Rule, cost int64) limit.Verdict {
	t.Helper()
	v, err := f.Decide(context.Background(), &algorithm.Charge{Counter: name, Rule: rule, Cost: cost})
	if err != nil {
		t.Fatalf("Decide: %v", err)
	}
	return v
}

// safeBuffer is a log that several goroutines write.
type safeBuffer struct {
	mu  sync.Mutex
	buf []byte
}

func (b *safeBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.buf = append(b.buf, p...)
	return len(p), nil
}

func (b *safeBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return string(b.buf)
}

var _ io.Writer = (*safeBuffer)(nil)

// find is the deny cache's with the verdict as a value.
func find(d *denyCache, now int64, c *owner.Call) (v limit.Verdict, ok bool) {
	ok = d.find(now, c, &v)
	return v, ok
}
