// Package ringlimittest provides a limiter for testing programs that use ringlimit. It opens no port,
// starts no goroutine, and never sleeps:
//
//	l := ringlimittest.New(set)
//	handler := httpfront.Middleware(httpfront.Config{Checker: l})(app)
//	… // use up the limit
//	l.Advance(time.Minute)
package ringlimittest

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/hold"
	internal "github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/internal/wait/waiters"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// Limiter decides requests like a node that owns all counters, with the same rules and algorithms. Its
// clock starts at midnight on 2000-01-01 UTC. The clock moves only when you call Advance, or when a
// request would have to wait. A Limiter is safe for concurrent use.
type Limiter struct {
	hidden
	engine  *engine.Engine
	waiters *waiters.Service
	view    *usage.View
	holds   *hold.Registry
	waiting wait.Loop

	mu    sync.Mutex
	now   time.Time
	table *engine.Table
	freed chan struct{} // closed and replaced when a hold or a wait ends
}

type hidden = backend.Hidden

// The middleware and package limiter look for these at run time, and would do less without them.
var _ interface {
	backend.Complete
	backend.Clock
	backend.Hider
} = (*Limiter)(nil)

// lists applies blocked and exempt to requests without a key.
type lists struct {
	backend.NoLocal
	engine *engine.Engine
}

func (l lists) CheckLists(req limit.Request) (limit.Verdict, bool) { return l.engine.CheckLists(req) }

// New returns a Limiter with no usage recorded. If there are no rules, it allows every request.
func New(set *rules.Set) *Limiter {
	if set == nil {
		set = new(rules.Set)
	}
	l := &Limiter{now: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), freed: make(chan struct{})}
	l.table = engine.NewTable(owner.Config{Partitions: 1, Now: func() int64 { return l.now.UnixNano() }})
	l.holds = l.newRegistry()
	l.engine = engine.New(engine.Config{
		Rules:    fixedRules{internal.Unwrap(set)},
		Counters: counters{l},
		Holds:    l.holds,
		Explain:  explain.JSON[*internal.Set],
		Now:      func() int64 { return l.Now().UnixNano() },
	})
	l.waiters = waiters.New(l.engine, new(waiters.OpenRequests), rand.Uint64)
	view := usage.Config{ViewConfig: l.engine.ViewConfig()}
	view.Search = counters{l}.search
	l.view = usage.New(view)
	l.hidden = backend.Hide(lists{engine: l.engine}, acquirer{l})
	l.waiting = wait.Loop{Acquirer: acquirer{l}, Now: l.Now, Sleep: l.Sleep}
	return l
}

// Now returns the Limiter's time.
func (l *Limiter) Now() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now
}

// Advance moves the clock forward by d. The clock never goes back. Holds expire as they do on a node,
// and remain until they are settled.
func (l *Limiter) Advance(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now = l.now.Add(max(d, 0))
	l.table.TendHolds(l.now.UnixNano(), neverSilent)
}

// Sleep advances the clock by d, unless ctx has ended. The middleware calls it for a delayed request.
func (l *Limiter) Sleep(ctx context.Context, d time.Duration) error {
	if ctx.Err() == nil {
		l.Advance(d)
	}
	return ctx.Err()
}

// Fail makes every call return err, such as client.ErrUnavailable. Call Fail(nil) to restore normal
// behavior.
func (l *Limiter) Fail(err error) { l.engine.Fail(err) }

// Middleware limits the requests that reach next, as ringlimit.Node.Middleware does.
func (l *Limiter) Middleware(next http.Handler) http.Handler {
	return httpfront.Middleware(httpfront.Config{Checker: l})(next)
}

// Check decides a request, as ringlimit.Node.Check does.
func (l *Limiter) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return l.engine.Check(ctx, req)
}

// CheckAll decides many requests, as ringlimit.Node.CheckAll does.
func (l *Limiter) CheckAll(ctx context.Context, reqs []limit.Request, answer func(i int, v *limit.Verdict, err error)) {
	l.engine.CheckAll(ctx, reqs, answer)
}

// Wait is like ringlimit.Node.Wait, but advances the time instead of sleeping. Time does not free a slot of
// a concurrency limit, so for a slot it waits until another goroutine settles a hold.
func (l *Limiter) Wait(ctx context.Context, req limit.Request) error {
	return l.waiting.Admit(ctx, req)
}

// Refund refunds req.Cost, as ringlimit.Node.Refund does.
func (l *Limiter) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return l.engine.Refund(ctx, req)
}

// RefundCharged refunds what a Check charged, as ringlimit.Node.RefundCharged does.
func (l *Limiter) RefundCharged(_ context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error) {
	// A middleware puts the age of a denied request in its context, but does not measure it on the Limiter's clock.
	return l.engine.RefundCharged(context.Background(), req, checked)
}
