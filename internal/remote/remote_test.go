package remote

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/observe/metrics"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// A fixture is a Checker with one server, which can be stopped and started again without losing its counters.
type fixture struct {
	*Checker
	t        *testing.T
	node     *node.Node
	asked    atomic.Int64
	listener atomic.Pointer[bufconn.Listener]
	stop     func()
}

func parse(t *testing.T, file string) *rules.Set {
	set, err := rules.Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func newFixture(t *testing.T, set *rules.Set, change ...func(*Config)) *fixture {
	quiet := slog.New(slog.DiscardHandler)
	node, err := node.Start(t.Context(), node.Config{Name: "a", NoPorts: true, Rules: set, Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t, node: node}
	f.start()
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return f.listener.Load().DialContext(ctx) }
	c := client.Config{Addresses: []string{"passthrough:///a"}, Dial: dial}
	cfg := Config{Client: c, Metrics: metrics.NewRemote(), Log: quiet, Memory: 1 << 20, Capacity: limit.MaxLimit}
	for _, apply := range change {
		apply(&cfg)
	}
	f.Checker, err = New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		f.Close()
		f.stop()
		node.Leave(context.Background())
	})
	return f
}

// countingServer counts the checks that reach the node.
type countingServer struct{ f *fixture }

func (s countingServer) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	s.f.asked.Add(1)
	return s.f.node.Check(ctx, req)
}

func (s countingServer) Reserve(ctx context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	s.f.asked.Add(1)
	return s.f.node.Reserve(ctx, req)
}

func (s countingServer) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return s.f.node.Refund(ctx, req)
}

func (s countingServer) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	s.f.asked.Add(1)
	return s.f.node.Acquire(ctx, w)
}

func (s countingServer) Pause(ctx context.Context, checks []limit.Request, d time.Duration) error {
	return s.f.node.Pause(ctx, checks, d)
}

func (f *fixture) start() {
	listener := bufconn.Listen(1 << 20)
	server := grpcfront.New(grpcfront.Config{Checker: fronttest.Node(countingServer{f})})
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })
	f.listener.Store(listener)
	f.stop = sync.OnceFunc(func() {
		server.Stop(context.Background())
		serving.Wait()
		time.Sleep(3 * time.Second) // the client gives up waiting for a successor
	})
	time.Sleep(2 * time.Second)
}

func (f *fixture) check(req limit.Request) limit.Verdict {
	f.t.Helper()
	v, err := f.Check(f.t.Context(), req)
	if err != nil {
		f.t.Fatal(err)
	}
	return v
}

// allowed returns how many of n requests are allowed. They are a millisecond apart.
func (f *fixture) allowed(n int, req limit.Request) (allowed int) {
	f.t.Helper()
	for range n {
		if f.check(req).Allowed {
			allowed++
		}
		time.Sleep(time.Millisecond)
	}
	return allowed
}

func perHour(key string, n int64, onFailure limit.OnFailure) limit.Request {
	l := limit.CallerLimit{Name: "api", Algorithm: limit.SlidingWindow, Limit: n, Window: time.Hour, OnFailure: onFailure}
	return limit.Request{Key: key, Limit: &l}
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestAFloodDoesNotReachTheServers(t *testing.T) {
	set := "blocked: [{ip: 192.0.2.66}]\ntiers: {default: [{name: a, algorithm: sliding_window, limit: 3, window: 1h}, {name: b, algorithm: token_bucket, limit: 9, window: 1h}]}"
	for name, test := range map[string]struct {
		vary      func(*limit.Request, int)
		allowed   int
		perSecond int64
	}{
		"the same request": {func(*limit.Request, int) {}, 3, 1},
		"a large cost":     {func(r *limit.Request, _ int) { r.Cost = 2 }, 1, 1},
		"a limit of 0":     {func(r *limit.Request, _ int) { r.Limit.Limit = 0 }, 0, 1},
		"rules":            {func(r *limit.Request, _ int) { r.Limit = nil }, 3, 1},
		"a ban":            {func(r *limit.Request, _ int) { r.IP = netip.MustParseAddr("192.0.2.66") }, 0, 1},
		"many paths":       {func(r *limit.Request, i int) { r.Route = fmt.Sprint("GET /items/", i) }, 3, floodDenials},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := newFixture(t, parse(t, set))
				allowed := 0
				for i := range 3000 {
					req := perHour("ann", 3, limit.FailLocal)
					test.vary(&req, i)
					allowed += f.allowed(1, req)
				}
				expect(t, "allowed", allowed, test.allowed)
				if asked := f.asked.Load(); asked > int64(allowed)+3*test.perSecond {
					t.Errorf("%d checks have reached the server in three seconds", asked)
				}
			})
		})
	}
}

func TestARepeatedDenialHasTheServersFigures(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		req := perHour("ann", 1, limit.FailLocal)
		f.allowed(2, req)
		time.Sleep(500 * time.Millisecond)
		got := f.check(req)
		want, _ := f.node.Check(t.Context(), req)
		expect(t, "the source", got.Source, limit.SourceDenyCache)
		expect(t, "the wait", got.RetryAfter, want.RetryAfter)
		expect(t, "the reset", got.ResetAfter, want.ResetAfter)
	})
}

func TestAnExemptRouteStaysOpenToADeniedClient(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, parse(t, "exempt: [{route: /healthz}]"))
		req := perHour("ann", 1, limit.FailLocal)
		probe := req
		probe.Route = "GET /healthz"
		f.allowed(100, req)
		expect(t, "after a flood on one path", f.allowed(1, probe), 1)
		for i := range 100 {
			req.Route = fmt.Sprint("GET /items/", i)
			expect(t, req.Route, f.allowed(1, req), 0)
		}
		expect(t, "after a flood on many paths", f.allowed(1, probe), 1)
	})
}

func TestARefundOrASettleEndsARepeatedDenial(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		req := perHour("ann", 1, limit.FailLocal)
		charged := f.check(req)
		expect(t, "when used up", f.allowed(2, req), 0)
		if _, err := f.RefundCharged(t.Context(), req, charged); err != nil {
			t.Fatal(err)
		}
		expect(t, "after a refund", f.check(req).Allowed, true)

		slot := limit.Request{Key: "ann", Limit: &limit.CallerLimit{Name: "jobs", Algorithm: limit.Concurrency, Limit: 1}, Holds: new(limit.Holds)}
		expect(t, "the first job", f.check(slot).Allowed, true)
		expect(t, "the second job", f.check(slot).Allowed, false)
		slot.Holds.Hold().Settle(0)
		expect(t, "after the first job", f.check(slot).Allowed, true)
	})
}

func TestOnFailureDecidesWhileNoServerAnswers(t *testing.T) {
	for onFailure, want := range map[limit.OnFailure]struct{ fresh, usedUp int }{
		limit.FailLocal: {5, 0},
		limit.FailDeny:  {0, 0},
		limit.FailAllow: {20, 20},
	} {
		t.Run(onFailure.String(), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := newFixture(t, nil)
				expect(t, "before", f.allowed(20, perHour("ann", 5, onFailure)), 5)
				f.stop()
				expect(t, "a used-up client", f.allowed(20, perHour("ann", 5, onFailure)), want.usedUp)
				expect(t, "a new client", f.allowed(20, perHour("bob", 5, onFailure)), want.fresh)
				f.start()
				expect(t, "the source afterwards", f.check(perHour("cy", 5, onFailure)).Source, limit.SourceForwarded)
				f.stop()
				if onFailure == limit.FailLocal {
					expect(t, "in a second outage", f.allowed(20, perHour("bob", 5, onFailure)), 0)
				}
			})
		})
	}
}

func TestRefundsAndHoldsWorkDuringAnOutage(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.stop()
		req := perHour("ann", 2, limit.FailLocal)
		if _, err := f.RefundCharged(t.Context(), req, f.check(req)); err != nil {
			t.Fatal(err)
		}
		expect(t, "after a refund", f.allowed(5, req), 2)

		slot := limit.Request{Key: "ann", Limit: &limit.CallerLimit{Name: "jobs", Algorithm: limit.Concurrency, Limit: 2}, Holds: new(limit.Holds)}
		expect(t, "jobs", f.allowed(5, slot), 2)
		time.Sleep(time.Minute)
		expect(t, "while they run", f.allowed(5, slot), 0)
		slot.Holds.Hold().Settle(0)
		expect(t, "when they have ended", f.allowed(5, slot), 2)

		tokens := perHour("bob", 100, limit.FailLocal)
		tokens.Limit.Estimate = 10
		tokens.Holds = new(limit.Holds)
		f.check(tokens)
		tokens.Holds.Hold().Settle(100)
		expect(t, "after a large cost", f.allowed(1, tokens), 0)
	})
}

func TestNewClientsCannotFillTheMemoryDuringAnOutage(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.stop()
		expect(t, "before the flood", f.allowed(5, perHour("ann", 2, limit.FailLocal)), 2)
		for i := range 20_000 {
			if !f.check(perHour(fmt.Sprint(i), 2, limit.FailLocal)).Allowed {
				t.Fatalf("client %d is denied", i)
			}
		}
		expect(t, "after the flood", f.allowed(5, perHour("ann", 2, limit.FailLocal)), 0)
		expect(t, "has forgotten some clients", f.local.running().shares.Forgotten() > 0, true)
	})
}

func TestRulesDuringAnOutage(t *testing.T) {
	const file = "tiers: {default: [{name: a, algorithm: sliding_window, limit: 3, window: 1h}, {name: b, algorithm: token_bucket, limit: 9, window: 1h}]}"
	bubble.Test(t, func(t *testing.T) {
		set := parse(t, file)
		withFile := newFixture(t, set, func(c *Config) { c.Rules = func() *rules.Set { return set } })
		without := newFixture(t, set)
		closed := newFixture(t, set, func(c *Config) { c.OnFailure = limit.FailDeny })
		withFile.stop()
		without.stop()
		closed.stop()
		req := limit.Request{Key: "ann"}
		expect(t, "with the rule file", withFile.allowed(10, req), 3)
		expect(t, "without it", without.allowed(10, req), 10)
		_, err := closed.Check(t.Context(), req)
		expect(t, "failing closed", errors.Is(err, client.ErrUnavailable), true)
	})
}

func TestCloseAndInvalidRequestsAreErrors(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.stop()
		_, err := f.Check(t.Context(), perHour("ann", -1, limit.FailAllow))
		_, isInput := errors.AsType[*limit.InputError](err)
		expect(t, "a negative limit", isInput, true)
		f.Close()
		_, err = f.Check(t.Context(), perHour("ann", 1, limit.FailAllow))
		expect(t, "after Close", errors.Is(err, client.ErrClosed), true)
	})
}

func TestARefundForgetsOnlyItsOwnClientAndLimit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		ann := perHour("ann", 1, limit.FailLocal)
		expect(t, "allowed", f.allowed(2, ann), 1)
		otherLimit := perHour("ann", 1, limit.FailLocal)
		otherLimit.Limit.Name = "other"
		refunds := []limit.Request{otherLimit}
		for i := range 2000 {
			refunds = append(refunds, perHour(fmt.Sprint("user", i), 1, limit.FailLocal))
		}
		for _, req := range refunds {
			if _, err := f.Refund(t.Context(), req); err != nil {
				t.Fatal(err)
			}
		}
		f.stop()
		expect(t, "allowed in an outage", f.allowed(3, ann), 0)
	})
}
