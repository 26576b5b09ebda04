package remote

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/forward/fallback/shares"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/wait/waiters"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// local applies on_failure as a node does that reaches no other node, and whose share is the whole limit.
type local struct {
	engine  *engine.Engine
	waiters *waiters.Service
	decider *fallback.Decider
	shares  *shares.Table
	holds   *hold.Registry
	clock   *algorithm.Clock
}

// lazyLocal starts a local at the first outage, so that a program pays nothing for it until then.
type lazyLocal struct {
	cfg Config

	mu      sync.Mutex
	local   *local
	closed  bool
	stop    context.CancelFunc
	tending sync.WaitGroup
}

// start returns the local, or nil after close.
func (l *lazyLocal) start() *local {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.local != nil || l.closed {
		return l.local
	}
	started := newLocal(l.cfg)
	ctx, stop := context.WithCancel(context.Background())
	l.tending.Go(func() { started.shares.Run(ctx) })
	l.tending.Go(func() { started.tendHolds(ctx) })
	l.local, l.stop = started, stop
	return started
}

// running returns the local, or nil if it has not been started.
func (l *lazyLocal) running() *local {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.local
}

func (l *lazyLocal) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.local != nil {
		l.stop()
	}
	l.local, l.closed = nil, true
	l.tending.Wait()
}

// holder identifies this process in its own shares.
const holder = 1

func newLocal(cfg Config) *local {
	clock := algorithm.NewClock()
	l := &local{clock: clock, shares: shares.NewTable(shares.Config{Memory: cfg.Memory - cfg.Memory/4, OverflowMemory: cfg.Memory / 4, Now: clock.Now})}
	l.decider = fallback.New(fallback.Config{
		Cluster:  alone{},
		Known:    alone{},
		Reports:  alone{},
		Refunds:  alone{},
		Shares:   l.shares,
		Capacity: cmp.Or(cfg.Capacity, forward.DefaultFallbackCapacity),
		Denials:  denialsSize,
	})
	l.holds = hold.NewRegistry(hold.Config{Requester: holder, Partitions: 1, Locate: locate, Now: clock.Now, Send: l.settle})
	currentRules := cfg.Rules
	if currentRules == nil {
		none := new(rules.Set)
		currentRules = func() *rules.Set { return none }
	}
	l.engine = engine.New(engine.Config{Rules: rulesFunc(currentRules), Counters: l, Holds: l.holds, Now: clock.Now})
	l.waiters = waiters.New(l.engine, new(waiters.OpenRequests), rand.Uint64)
	return l
}

type rulesFunc func() *rules.Set

func (f rulesFunc) Set() *rules.Set { return f() }

func locate(counter []byte) (id owner.ID, partition int) { return owner.Seed(0).ID(counter), 0 }

// localOwner is the Owner of the verdicts of a local. Their Source does not tell them from the verdicts of a server's on_failure.
const localOwner = math.MaxUint32

// isLocal reports whether a local has given a verdict. If all limits are dry runs, only their own verdicts have an Owner.
func isLocal(v *limit.Verdict) bool {
	return v.Owner == localOwner || slices.ContainsFunc(v.Limits(), func(l limit.Verdict) bool { return l.Owner == localOwner })
}

// reset empties the shares of a request's limits.
func (l *local) reset(ctx context.Context, req limit.Request) {
	_, counter, err := l.engine.Inspect(ctx, req)
	if err == nil && counter != nil {
		id, partition := locate(counter)
		l.decider.Reset(l.clock.Now(), partition, id)
	}
}

func (l *local) settle(c owner.Call, byFallback bool) {
	c.ID, c.Partition = locate(c.Counter)
	l.decider.Settle(l.clock.Now(), &c, byFallback)
	l.holds.Acknowledge(c.Hold.Serial)
}

// tendHolds lets the shares forget their settled holds, until ctx ends.
func (l *local) tendHolds(ctx context.Context) {
	timing.Every(ctx, time.Second, func() { l.shares.TendHolds(l.clock.Now(), holder) })
}

var errNoServer = errors.New("no server has answered")

// DecideAll implements engine.Counters.
func (l *local) DecideAll(_ context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	results := make([]owner.Result, len(calls))
	for i := range calls {
		c := &calls[i]
		c.ID, c.Partition = locate(c.Counter)
		c.Shadow = c.Rule.Shadow
		results[i].Err = errNoServer
	}
	began := l.clock.Now()
	if len(calls) > 0 && calls[0].Mode == algorithm.Refund {
		for i := range calls {
			l.decider.CancelUnreported(began, &calls[i], &results[i].Verdict)
		}
	} else {
		noCopies := func(int) fallback.Failure { return fallback.Failure{} }
		l.decider.Finish(began, &fallback.Request{Began: began, Calls: calls, Results: results, Failure: noCopies})
	}
	for i := range calls {
		verdicts[i] = results[i].Verdict
		verdicts[i].Rule = calls[i].Rule.Public()
		verdicts[i].Owner = localOwner
	}
	return nil
}

// ViewAll implements engine.Counters.
func (l *local) ViewAll(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	for i := range calls {
		calls[i].Mode = algorithm.Peek
	}
	return l.DecideAll(ctx, calls, verdicts)
}

// Decide implements engine.Counters.
func (l *local) Decide(ctx context.Context, call *owner.Call, v *limit.Verdict) error {
	var verdicts [1]limit.Verdict
	err := l.DecideAll(ctx, []owner.Call{*call}, verdicts[:])
	*v = verdicts[0]
	return err
}

// DecideEach implements engine.Counters.
func (l *local) DecideEach(ctx context.Context, calls []owner.Call, answer func(i int, v *limit.Verdict, err error)) {
	for i := range calls {
		var v limit.Verdict
		err := l.Decide(ctx, &calls[i], &v)
		answer(i, &v, err)
	}
}

// alone is what a Decider knows of the cluster in a process that is no node. The process has no peers and no copies of counters,
// and it reports nothing, so every charge can be taken back.
type alone struct{}

func (alone) Self() membership.NodeID                                            { return "" }
func (alone) Sharers() int                                                       { return 1 }
func (alone) Rings() (none fallback.History)                                     { return none }
func (alone) IsRedirected(int64, int) bool                                       { return false }
func (alone) Tell(int64, membership.NodeID, *owner.Call)                         {}
func (alone) Refuses(int64, *owner.Call, *limit.Verdict) bool                    { return false }
func (alone) Add(int64, *owner.Call)                                             {}
func (alone) AddUnlessCounted(int64, *owner.Call, func() (bool, bool))           {}
func (alone) Cancel(*owner.Call) bool                                            { return true }
func (alone) Refund(_, _ int64, _ *owner.Call, _ func() (hold.RefundKind, bool)) {}
