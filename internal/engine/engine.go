// Package engine decides requests. It validates a request, finds the limits that apply, asks their
// counters, and combines the answers into one verdict. It does not know where the counters are: a node
// gives it the cluster's router, and package ringlimittest gives it a local table.
//
// Two steps need no Engine, and ringlimit plan uses them directly:
//
//   - [AppendCalls] turns the limits of a request into calls.
//   - [FillMissing] and [Combine] turn the verdicts of the calls into the verdict of the request.
//
// A feature that changes how requests are decided belongs here, so that every API gets it.
package engine

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Counters decides calls. The methods are documented at forward.Router, which implements them for a cluster.
type Counters interface {
	// Decide answers one call.
	Decide(ctx context.Context, call *owner.Call, v *limit.Verdict) error
	// DecideAll answers the calls of one request, and charges all of them or none.
	DecideAll(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) error
	// ViewAll answers the calls of a request that is already refused. It charges nothing.
	ViewAll(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) error
	// DecideEach answers independent calls, in any order.
	DecideEach(ctx context.Context, calls []owner.Call, answer func(i int, v *limit.Verdict, err error))
}

// Rules returns the current rules, which may change between requests.
type Rules interface {
	Set() *rules.Set
}

// Metrics counts verdicts.
type Metrics interface {
	// Stripe returns a stripe for Decided. Callers with different stripes do not share cache lines.
	Stripe() int
	// Decided counts the verdict of a request.
	Decided(v *limit.Verdict, stripe int)
	// RuleLabel returns the name under which a rule appears in metrics and traces.
	RuleLabel(fullName string) string
}

// Config holds the parts that an Engine uses. Rules, Counters and Holds are required.
type Config struct {
	Rules    Rules
	Counters Counters
	Holds    *hold.Registry

	// Now returns the time in Unix nanoseconds; the default is the system's clock. HoldStore keeps holds between
	// two calls of Envoy, and only CheckDescriptors needs it.
	Now       func() int64
	HoldStore HoldStore

	// Namer hashes secret keys. If it is nil, clients are counted by their keys. Otherwise NamerReady
	// must report whether the Namer has the cluster's hash key yet.
	Namer      *rules.Namer
	NamerReady func() bool

	// HidesKey reports whether the counter is known to have a hidden key. It may be nil.
	HidesKey func(counter []byte) bool

	// RegionPart returns this region's part of a global limit. If it is nil, the whole limit applies.
	RegionPart func(*algorithm.Rule) *algorithm.Rule

	// Recall answers a call if its counter is known to deny it; see forward.Router. Only Recall and
	// RecallDescriptors need it.
	Recall func(call *owner.Call, stale bool, v *limit.Verdict) bool

	// Explain returns the JSON list of the rules that could apply to a request. Only CheckExplained and ExplainJSON need it.
	Explain func(set *rules.Set, req *limit.Request, now time.Time) ([]byte, error)

	// Open keeps the open requests of waiters. Other nodes' wake-ups must reach it. It may be nil if there are no other nodes.
	Open *OpenRequests
	// WaiterID returns the id of a new waiter. The default is a random number.
	WaiterID func() uint64

	// NoCallerLimits refuses requests that have their own limit.
	NoCallerLimits bool

	Metrics Metrics
	Tracer  trace.Tracer

	// Recorder lists the clients that are refused or near their limits, under the names that Privacy gives them.
	Recorder *watch.Recorder
	Privacy  privacy.Policy
	// Denials remembers the denials that a lookup cannot find by the names of counters. It may be nil.
	Denials *search.Denials
	// Aliases saves the clients and the labels that stores send. It may be nil.
	Aliases *search.Aliases
}

// An Engine decides requests. It is safe for concurrent use.
type Engine struct {
	cfg     Config
	callers *callerLimits
	failure atomic.Pointer[error] // see Fail
	scratch sync.Pool             // of *scratch
	batches sync.Pool             // of *batch

	sawCredential atomic.Bool

	pauseRule *algorithm.Rule
}

// New returns an Engine.
func New(cfg Config) *Engine {
	if cfg.Metrics == nil {
		cfg.Metrics = noMetrics{}
	}
	if cfg.Now == nil {
		cfg.Now = func() int64 { return time.Now().UnixNano() }
	}
	if cfg.HidesKey == nil {
		cfg.HidesKey = func([]byte) bool { return false }
	}
	if cfg.Open == nil {
		cfg.Open = new(OpenRequests)
	}
	if cfg.WaiterID == nil {
		cfg.WaiterID = rand.Uint64
	}
	e := &Engine{cfg: cfg, pauseRule: newPauseRule()}
	e.callers = newCallerLimits(&e.cfg)
	e.scratch.New = func() any { return &scratch{matches: e.newCheckMatches(), stripe: cfg.Metrics.Stripe()} }
	e.batches.New = func() any { return &batch{engine: e, matches: e.newCheckMatches(), stripe: cfg.Metrics.Stripe()} }
	return e
}

// rules returns the rules that apply now.
func (e *Engine) rules() *rules.Set {
	set := e.cfg.Rules.Set()
	if set.HasTemporaryOverrides() {
		return set.At(e.now())
	}
	return set
}

// Fail makes all later requests return err. Fail(nil) ends that.
func (e *Engine) Fail(err error) { e.failure.Store(&err) }

// failed returns the error that was last given to Fail.
func (e *Engine) failed() error {
	if err := e.failure.Load(); err != nil {
		return *err
	}
	return nil
}

type noMetrics struct{}

func (noMetrics) Stripe() int                      { return 0 }
func (noMetrics) Decided(*limit.Verdict, int)      {}
func (noMetrics) RuleLabel(fullName string) string { return fullName }
