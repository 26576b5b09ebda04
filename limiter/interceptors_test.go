package limiter

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front/grpclimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
)

// Module adapters/conformance tests the interceptors on a real server, with each option.

const createOrder = "/shop.Orders/Create"

// incomingCall returns the context of a call from an IP address. pairs are the keys and values of its metadata.
func incomingCall(ctx context.Context, from string, pairs ...string) context.Context {
	ctx = peer.NewContext(ctx, &peer.Peer{Addr: &net.TCPAddr{IP: net.ParseIP(from), Port: 1234}})
	return metadata.NewIncomingContext(ctx, metadata.Pairs(pairs...))
}

// callUnary makes a call whose handler returns result.
func callUnary(ctx context.Context, interceptor grpc.UnaryServerInterceptor, method string, result error) codes.Code {
	_, err := interceptor(ctx, nil, &grpc.UnaryServerInfo{FullMethod: method}, func(context.Context, any) (any, error) { return nil, result })
	return status.Code(err)
}

// brokenStream is a stream whose client sends a message that cannot be read.
type brokenStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s brokenStream) Context() context.Context { return s.ctx }
func (brokenStream) RecvMsg(any) error          { return status.Error(codes.Internal, "cannot unmarshal") }

func openStream(ctx context.Context, interceptor grpc.StreamServerInterceptor, method string) codes.Code {
	info := &grpc.StreamServerInfo{FullMethod: method}
	return status.Code(interceptor(nil, brokenStream{ctx: ctx}, info, func(any, grpc.ServerStream) error { return nil }))
}

func panicOf(f func()) (message string) {
	defer func() { message = fmt.Sprint(recover()) }()
	f()
	return ""
}

func TestInterceptorsSelectMethods(t *testing.T) {
	calls := []string{createOrder, "/shop.Orders/CreateAll", "/shop.OrdersV2/Create", healthpb.Health_Check_FullMethodName}
	for names, want := range map[string]string{
		"":                                    "[true true true false]",
		"/shop.Orders/Create":                 "[true false false false]",
		"shop.Orders/Create":                  "[true false false false]",
		"shop.Orders.Create":                  "[true false false false]",
		" /shop.Orders/Create\n":              "[true false false false]",
		"shop.Orders":                         "[true true false false]",
		"/shop.Orders/":                       "[true true false false]",
		"/shop.Orders/*":                      "[true true false false]",
		"shop.OrdersV2,grpc.health.v1.Health": "[false false true true]",
	} {
		rl, _ := logOf()
		closed := rl.Policy("closed", 0, time.Hour)
		methods := strings.FieldsFunc(names, func(r rune) bool { return r == ',' })
		ctx := incomingCall(t.Context(), "192.0.2.1")
		var unary, streams []bool
		for _, method := range calls {
			unary = append(unary, callUnary(ctx, closed.Unary(methods...), method, nil) == codes.ResourceExhausted)
			streams = append(streams, openStream(ctx, closed.Stream(methods...), method) == codes.ResourceExhausted)
		}
		expect(t, "denied calls with "+names, fmt.Sprint(unary), want)
		expect(t, "denied streams with "+names, fmt.Sprint(streams), want)
	}
}

func TestAMalformedMethodPanics(t *testing.T) {
	rl, _ := logOf()
	p := rl.Policy("api", 1, time.Hour)
	for _, name := range []string{"", "/", "*", "shop.*", "//Create", "POST /shop.Orders/Create", "/shop.Orders/Cre*", "/v1/orders/create", "a.B,a.C"} {
		for _, message := range []string{panicOf(func() { p.Unary(name) }), panicOf(func() { p.Stream(name) })} {
			expect(t, message, strings.Contains(message, fmt.Sprintf("%q is not a gRPC method", name)), true)
		}
	}
}

func TestAnUnknownMethodIsLoggedOnce(t *testing.T) {
	for name, want := range map[string]int{
		"/grpc.health.v1.Health/Check": 0, "grpc.health.v1.Health": 0,
		"/grpc.health.v1.Health/check": 1, "Health/Check": 1, "Check": 1, "grpc.health.v1": 1, "grpc.health.v1.HealthCheckRequest": 1,
	} {
		rl, log := logOf()
		p := rl.Policy("api", 1, time.Hour)
		p.Unary(name)
		p.Stream(name)
		expect(t, "warnings of "+name, strings.Count(log.String(), "no such gRPC service or method"), want)
	}
}

func TestOptionsSeeTheCall(t *testing.T) {
	type userKey struct{}
	rl, _ := logOf()
	p := rl.Policy("api", 10, time.Hour, By(func(r *http.Request) string {
		return fmt.Sprint(r.Context().Value(userKey{}), " ", r.Header.Get("X-Team"), " ", r.URL.Path)
	}))
	ctx := context.WithValue(incomingCall(t.Context(), "192.0.2.1", "x-team", "red"), userKey{}, "ann")
	callUnary(ctx, p.Unary(), createOrder, nil)
	openStream(ctx, p.Stream(), createOrder)
	expect(t, "remaining", remainingOf(t, p, "ann red "+createOrder), 8)
}

// grpc-gateway appends the address of its own client to x-forwarded-for, after the values that this client has sent.
func TestInterceptorsBelieveOnlyTrustedProxies(t *testing.T) {
	rl, _ := logOf(TrustedProxies("127.0.0.1"))
	p := rl.Policy("ip", 10, time.Hour)
	for _, ctx := range []context.Context{
		incomingCall(t.Context(), "127.0.0.1", "x-forwarded-for", "192.0.2.1"),
		incomingCall(t.Context(), "127.0.0.1", "x-forwarded-for", "198.51.100.7, 192.0.2.1"),
		incomingCall(t.Context(), "127.0.0.1", "x-forwarded-for", "198.51.100.7", "x-forwarded-for", "192.0.2.1"),
		incomingCall(t.Context(), "192.0.2.1", "x-forwarded-for", "198.51.100.7"),
	} {
		callUnary(ctx, p.Unary(), createOrder, nil)
	}
	expect(t, "remaining", remainingOf(t, p, "ip:192.0.2.1"), 6)
}

func TestRefundIfGetsTheStatusOfACode(t *testing.T) {
	var statuses []int
	rl, _ := logOf()
	interceptor := rl.Policy("api", 100, time.Hour, RefundIf(func(status int) bool {
		statuses = append(statuses, status)
		return false
	})).Unary()
	for code := range codes.Unauthenticated + 1 {
		callUnary(incomingCall(t.Context(), "192.0.2.1"), interceptor, createOrder, status.Error(code, "failed"))
	}
	expect(t, "statuses", fmt.Sprint(statuses), "[200 499 500 400 504 404 409 403 429 400 409 400 501 500 503 500 401]")
}

func TestAGRPCClientCannotEarnARefund(t *testing.T) {
	rl, _ := logOf()
	p := rl.Policy("api", 10, time.Hour, RefundIf(httpfront.ServerError))
	ctx, cancel := context.WithTimeout(incomingCall(t.Context(), "192.0.2.1"), time.Hour)
	defer cancel()

	callUnary(ctx, p.Unary(), createOrder, status.Error(codes.Internal, "a bug"))
	expect(t, "after the server's failure", remainingOf(t, p, "ip:192.0.2.1"), 10)
	callUnary(ctx, p.Unary(), createOrder, status.Error(codes.DeadlineExceeded, "too little time is left"))
	expect(t, "after the client's deadline", remainingOf(t, p, "ip:192.0.2.1"), 9)
	receive := func(_ any, stream grpc.ServerStream) error { return stream.RecvMsg(nil) }
	err := p.Stream()(nil, brokenStream{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: createOrder}, receive)
	expect(t, "the code of a broken stream", status.Code(err), codes.Internal)
	expect(t, "after a broken stream", remainingOf(t, p, "ip:192.0.2.1"), 8)
}

func TestACallCountsIfItsRetryIsAllowed(t *testing.T) {
	rl, _ := logOf()
	outer := rl.Policy("outer", 10, time.Hour)
	closed := rl.Policy("closed", 0, time.Hour).Unary()
	open := rl.Policy("open", 10, time.Hour).Unary()
	retry := func(ctx context.Context, _ any) (any, error) {
		expect(t, "the first attempt", callUnary(ctx, closed, createOrder, nil), codes.ResourceExhausted)
		return nil, status.Error(callUnary(ctx, open, createOrder, status.Error(codes.NotFound, "none")), "failed")
	}
	_, err := outer.Unary()(incomingCall(t.Context(), "192.0.2.1"), nil, &grpc.UnaryServerInfo{FullMethod: createOrder}, retry)
	expect(t, "the second attempt", status.Code(err), codes.NotFound)
	expect(t, "remaining", remainingOf(t, outer, "ip:192.0.2.1"), 9)
}

func TestAShadowLimitDeniesNoCall(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		ctx := incomingCall(t.Context(), "192.0.2.1")
		for name, p := range map[string]*Policy{
			"a window": rl.Policy("window", 1, time.Hour, Shadow()),
			"a queue":  rl.Policy("queue", 1, time.Hour, Shadow(), Algorithm(limit.LeakyBucket)),
			"no slot":  rl.Policy("slots", 0, AtOnce, Shadow()),
		} {
			start := time.Now()
			for range 3 {
				expect(t, name, callUnary(ctx, p.Unary(), createOrder, nil), codes.OK)
				expect(t, name, openStream(ctx, p.Stream(), createOrder), codes.OK)
			}
			expect(t, name+" has delayed a call", time.Since(start) > time.Minute, false)
		}
	})
}

func TestANilNodeIsRefusedBeforeTheFirstCall(t *testing.T) {
	rl, _ := logOf()
	for _, build := range []func(){
		func() { grpclimit.Interceptors(httpfront.Config{Checker: rl.Node()}) },
		func() { httpfront.Middleware(httpfront.Config{Checker: rl.Node()}) },
	} {
		message := panicOf(build)
		expect(t, message, strings.Contains(message, "Policy.Unary"), true)
	}
}
