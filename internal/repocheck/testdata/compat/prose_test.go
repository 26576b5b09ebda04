// This file uses the names that the manual gives in its prose, as the manual describes them. It is only compiled.

package compat

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/admin"
	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/grpclimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/promlimit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// reference/go.md, servers.md and reference/identity.md
var _ = []limiter.Option{
	limiter.By(func(*http.Request) string { return "" }),
	limiter.ByHeader("X-User"),
	limiter.ByPath("id"),
	limiter.ByIP(func(*http.Request, netip.Addr) string { return "" }),
	limiter.Skip(func(*http.Request) bool { return false }),
	limiter.Number(func(*http.Request) (int64, bool) { return 0, false }),
	limiter.Cost(func(*http.Request) int64 { return 1 }),
	limiter.Estimate(1000),
	limiter.RefundIf(func(status int) bool { return status == 429 }),
	limiter.Denied(func(http.ResponseWriter, *http.Request, *limit.Verdict) {}),
	limiter.Headers("RateLimit"),
	limiter.Algorithm(limit.SlidingWindowCounter),
	limiter.Burst(10),
	limiter.OnFailure(limit.FailLocal),
	limiter.OnFailure(limit.FailDeny),
	limiter.OnFailure(limit.FailAllow),
	limiter.Durability(0),
	limiter.Logger(slog.Default()),
	limiter.TrustedProxies("10.0.1.0/24"),
	limiter.ClientIPHeader("CF-Connecting-IP"),
	limiter.ProxyCount(1),
	limiter.Namespace("shop"),
	limiter.Setting("join", "a", "b"),
	limiter.Shadow(),
	limiter.Timezone("Europe/Berlin"),
}

// reference/go.md, reference/go-frameworks.md and servers.md
func _(ctx context.Context, rl *limiter.Limiter) (err error) {
	var policy *limiter.Policy
	var verdict limit.Verdict
	var hold *limit.Hold
	policy, err = rl.NewPolicy("daily", 10, limiter.CalendarDay)
	policy = rl.Policy("monthly", 10, limiter.CalendarMonth).WithLimit(20)
	verdict, err = policy.Allow(ctx, "alice")
	verdict, err = policy.AllowN(ctx, "alice", 2)
	verdict, err = policy.Peek(ctx, "alice")
	time.Sleep(verdict.Delay)
	err = policy.WaitN(ctx, "alice", 2)
	err = policy.Reset(ctx, "alice")
	hold, err = policy.AcquireN(ctx, "alice", 2)
	hold.Settle(1)
	prometheus.MustRegister(promlimit.Collector(rl.Metrics()))
	unary, stream := grpclimit.Interceptors(rl.Rules())
	grpc.NewServer(grpc.UnaryInterceptor(unary), grpc.StreamInterceptor(stream))
	var _ httpfront.Config = policy.Config()
	var _ *ringlimit.Node = rl.Node()
	var _ *httpfront.Exchange
	return err
}

// reference/go.md, leases.md, regions.md, rule-file.md, refunds.md, paid-plans.md, http-api.md, dashboard.md,
// monitoring.md and performance.md
func _(ctx context.Context, node *ringlimit.Node, identity *httpfront.Identity, tracer trace.Tracer, next http.Handler) error {
	set, _ := rules.Parse("rules.yaml", nil)
	_, _ = rules.New(rules.Regions(), rules.Tier("default", rules.Rule{Scope: 0}))
	config := ringlimit.Config{Identity: identity, Leases: true, Region: nil, Tracer: tracer, Logger: slog.Default()}
	_, _ = ringlimit.Start(ctx, config)
	_, _ = node.ConfigureRules(set)
	node.ConfirmRules()
	var _ http.Handler = node.Middleware(next)
	var _ http.Handler = admin.Handler(node, admin.Config{Logger: slog.Default()})

	req := ringlimit.Request{IP: identity.Network(netip.IPv6Loopback()), Claimed: true, Secret: true}
	node.CheckAll(ctx, []ringlimit.Request{req}, func(int, *limit.Verdict, error) {})
	verdict, _ := node.Check(ctx, req)
	_, err := node.RefundCharged(ctx, req, verdict)
	_, _ = errors.AsType[*limit.RefundError](err)
	_, err = node.Reset(ctx, limit.ForAccount("acme"), "monthly")
	return errors.Join(err, node.Wait(ctx, req), node.Ready(), node.Withdrawn(), node.Drain(ctx), node.Leave(ctx))
}

// reference/go-client.md, holds.md, refunds.md and performance.md
func _(ctx context.Context, req limit.Request) bool {
	c, _ := client.New(client.Config{
		TLS:         &tls.Config{},
		Token:       "token",
		Credentials: func() (string, *tls.Config) { return "token", nil },
		Logger:      slog.Default(),
	})
	limiter.New(c)
	hold, verdict, _ := c.Reserve(ctx, req)
	hold.Settle(limit.AsHeld)
	_, _ = c.CheckBatch(ctx, []limit.Request{req})
	_, _ = c.RefundCharged(ctx, req, verdict)
	_, err := c.Reset(ctx, req, "login")
	return front.IsOverloaded(err)
}

// reference/go.md and reference/gateways.md
var _ = httpfront.Config{FailOpen: true, Unchecked: func(error, bool) {}, Edge: true, MaxRetryWait: time.Minute}
var _ = httpfront.IdentityConfig{}.Route

// reference/refunds.md lets a program wrap a Checker, even without RefundCharged. So Checker cannot gain a method.
type wrapper struct{ inner front.Checker }

func (w wrapper) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return w.inner.Check(ctx, req)
}

func (w wrapper) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return w.inner.Refund(ctx, req)
}

var _ = limiter.New(wrapper{ringlimittest.New(nil)})
var _ = httpfront.Config{Checker: wrapper{}}
