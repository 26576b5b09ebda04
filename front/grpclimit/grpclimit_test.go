package grpclimit_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/grpclimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func limiter(r ...rules.Rule) *ringlimittest.Limiter {
	return ringlimittest.New(rules.MustNew(rules.Tier("default", r...)))
}

func call(t *testing.T, c healthpb.HealthClient, pairs ...string) codes.Code {
	_, err := c.Check(metadata.AppendToOutgoingContext(t.Context(), pairs...), &healthpb.HealthCheckRequest{})
	return status.Code(err)
}

func TestCallsAreToldTheirLimits(t *testing.T) {
	rule := rules.PerMinute("calls", 1)
	rule.NoJitter = true
	c, stop := serve(httpfront.Config{Checker: limiter(rule)})
	defer stop()
	var header, trailer metadata.MD
	if _, err := c.Check(t.Context(), &healthpb.HealthCheckRequest{}, grpc.Header(&header)); err != nil || !slices.Equal(header["ratelimit-remaining"], []string{"0"}) {
		t.Errorf("admitted: %v, %v", err, header)
	}
	_, err := c.Check(t.Context(), &healthpb.HealthCheckRequest{}, grpc.Trailer(&trailer))
	refusal := status.Convert(err)
	if refusal.Code() != codes.ResourceExhausted || len(refusal.Details()) != 1 || !slices.Equal(trailer["retry-after"], []string{"60"}) {
		t.Fatalf("refused: %v, %v", err, trailer)
	}
	if wait := refusal.Details()[0].(*errdetails.RetryInfo).RetryDelay.AsDuration(); wait != time.Minute {
		t.Errorf("told to wait for %v", wait)
	}
}

func TestStreamsHaveTheirRoute(t *testing.T) {
	c, stop := serve(httpfront.Config{Checker: limiter(rules.PerMinute("watches", 1).For("POST /grpc.health.v1.Health/Watch"))})
	defer stop()
	for _, want := range []codes.Code{codes.OK, codes.ResourceExhausted} {
		stream, err := c.Watch(t.Context(), &healthpb.HealthCheckRequest{})
		if err == nil {
			_, err = stream.Recv()
		}
		if status.Code(err) != want {
			t.Errorf("%v, want %v", err, want)
		}
	}
	if got := call(t, c); got != codes.OK {
		t.Errorf("another method: %v", got)
	}
}

func TestMadeUpKeysAreBoundByTheAddress(t *testing.T) {
	c, stop := serve(httpfront.Config{Checker: limiter(rules.PerMinute("calls", 1))})
	defer stop()
	admitted := 0
	for i := range 30 {
		if call(t, c, "x-api-key", fmt.Sprint(i)) == codes.OK {
			admitted++
		}
	}
	if twice := call(t, c, "x-api-key", "a", "x-api-key", "b"); admitted != 10 || twice != codes.InvalidArgument {
		t.Errorf("%d admitted, want 10; two keys: %v", admitted, twice)
	}
}

func TestRequest(t *testing.T) {
	l := limiter(rules.Paced("calls", 1, time.Hour, 1))
	began := l.Now()
	c, stop := serve(httpfront.Config{Checker: l, Request: func(r *http.Request, q *limit.Request) error {
		ctx := r.Context()
		switch q.Key = metadata.ValueFromIncomingContext(ctx, "user")[0]; q.Key {
		case "banned":
			return status.Error(codes.PermissionDenied, "no")
		case "stranger":
			return front.NewProblem(401, "", "log in")
		}
		return nil
	}})
	defer stop()
	got := []codes.Code{call(t, c, "user", "banned"), call(t, c, "user", "stranger"), call(t, c, "user", "a"), call(t, c, "user", "a")}
	if want := []codes.Code{codes.PermissionDenied, codes.Unauthenticated, codes.OK, codes.OK}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if waited := l.Now().Sub(began); waited != time.Hour {
		t.Errorf("the second call has waited %v for its turn", waited)
	}
}

func TestWithoutANode(t *testing.T) {
	for open, want := range map[bool]codes.Code{false: codes.Unavailable, true: codes.OK} {
		l := limiter(rules.PerMinute("calls", 1))
		l.Fail(context.DeadlineExceeded)
		c, stop := serve(httpfront.Config{Checker: l, FailOpen: open})
		if got := call(t, c); got != want {
			t.Errorf("FailOpen %v: %v, want %v", open, got, want)
		}
		stop()
	}
}

// hurried is a node that has no time to ask the owner if the caller has a deadline, and whose rule then admits.
type hurried struct{ front.Checker }

func (h hurried) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	if _, ends := ctx.Deadline(); ends || ctx.Err() != nil {
		return limit.Verdict{Allowed: true, Source: limit.SourceFallback}, nil
	}
	return h.Checker.Check(ctx, req)
}

func TestADeadlineIsNoWayAroundTheLimit(t *testing.T) {
	intercept := unaryInterceptor(httpfront.Config{Checker: hurried{limiter(rules.PerMinute("calls", 0))}})
	for timeout, want := range map[time.Duration]codes.Code{time.Hour: codes.ResourceExhausted, 0: codes.DeadlineExceeded} {
		ctx, cancel := context.WithTimeout(metadata.NewIncomingContext(t.Context(), metadata.Pairs("x-api-key", "a")), timeout)
		_, err := intercept(ctx, nil, &grpc.UnaryServerInfo{FullMethod: "/a.B/C"}, func(context.Context, any) (any, error) { return nil, nil })
		if cancel(); status.Code(err) != want {
			t.Errorf("with %v: %v, want %v", timeout, err, want)
		}
	}
}

func TestTheAuthorityIsTheHost(t *testing.T) {
	rule := rules.PerMinute("hosts", 1).CountBy("attribute host")
	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Attributes: map[string]string{"host": "host"}})
	if err != nil {
		t.Fatal(err)
	}
	c, stop := serve(httpfront.Config{Checker: limiter(rule), Identity: identity})
	defer stop()
	for _, want := range []codes.Code{codes.OK, codes.ResourceExhausted} {
		if got := call(t, c, "x-api-key", want.String()); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestACallTakesNoTurnAfterItsDeadline(t *testing.T) {
	l := limiter(rules.Paced("calls", 1, time.Hour, 10))
	began := l.Now()
	c, stop := serve(httpfront.Config{Checker: l})
	defer stop()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, want := range []codes.Code{codes.OK, codes.ResourceExhausted} {
		if _, err := c.Check(ctx, &healthpb.HealthCheckRequest{}); status.Code(err) != want {
			t.Errorf("%v, want %v", err, want)
		}
	}
	if code := call(t, c); code != codes.OK || l.Now().Sub(began) != time.Hour {
		t.Errorf("a call without a deadline: %v after %v, want the turn after an hour", code, l.Now().Sub(began))
	}
}

func unaryInterceptor(cfg httpfront.Config) grpc.UnaryServerInterceptor {
	unary, _ := grpclimit.Interceptors(cfg)
	return unary
}

func streamInterceptor(cfg httpfront.Config) grpc.StreamServerInterceptor {
	_, stream := grpclimit.Interceptors(cfg)
	return stream
}
