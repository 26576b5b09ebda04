package grpclimit_test

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/front/grpclimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

const retryPolicy = `{"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 3, "initialBackoff": "1s",
	"maxBackoff": "1s", "backoffMultiplier": 1, "retryableStatusCodes": ["UNAVAILABLE"]}}]}`

// attempt is one attempt of a call, as its handler sees it.
type attempt struct {
	ctx    context.Context
	stream grpc.ServerStream // nil for a unary call
	note   func(...any)
}

func (a attempt) send() {
	if a.stream != nil {
		a.note(a.stream.SendMsg(new(healthpb.HealthCheckResponse)))
	}
}

type callKind struct {
	handle func(attempt) error
	// where the rate limit headers of a unary call and of a stream are
	unary, stream string
}

func callKinds() map[string]callKind {
	own := metadata.Pairs("own", "value")
	unavailable := status.Error(codes.Unavailable, "try again")
	return map[string]callKind{
		"messages":   {func(a attempt) error { a.send(); a.send(); return nil }, "header", "header"},
		"no message": {func(attempt) error { return nil }, "header", "trailer"},
		"an error":   {func(attempt) error { return unavailable }, "trailer", "trailer"},
		"a panic":    {func(attempt) error { panic("a bug") }, "trailer", "trailer"},
		"an error after a message": {func(a attempt) error {
			a.send()
			return unavailable
		}, "trailer", "header"},
		"an error after a header": {func(a attempt) error {
			a.note(grpc.SetHeader(a.ctx, own))
			return unavailable
		}, "header", "header"},
		"an error with a pushback": {func(a attempt) error {
			a.note(grpc.SetTrailer(a.ctx, metadata.Pairs("grpc-retry-pushback-ms", "5000")))
			return unavailable
		}, "trailer", "trailer"},
		"an early header": {func(a attempt) error {
			a.note(grpc.SendHeader(a.ctx, own), grpc.SetHeader(a.ctx, own))
			a.send()
			return nil
		}, "trailer", "trailer"},
		"the stream's own methods": {func(a attempt) error {
			if a.stream != nil {
				a.note(a.stream.SetHeader(own), a.stream.SendHeader(nil), a.stream.SetHeader(own))
				a.stream.SetTrailer(own)
			}
			return unavailable
		}, "trailer", "header"},
		"an empty header": {func(a attempt) error {
			if a.stream != nil {
				a.note(a.stream.SetHeader(nil))
			}
			return unavailable
		}, "trailer", "trailer"},
		"a compressor": {func(a attempt) error {
			a.note(grpc.ClientSupportedCompressors(a.ctx))
			a.note(grpc.SetSendCompressor(a.ctx, "identity"))
			a.send()
			return nil
		}, "header", "header"},
		"a cost": {func(a attempt) error {
			grpclimit.Spent(a.ctx, 1)
			a.send()
			return grpc.SetTrailer(a.ctx, metadata.Pairs("x-cost", "1"))
		}, "header", "header"},
	}
}

// observed is a service that records what its handlers and its client observe.
type observed struct {
	healthpb.UnimplementedHealthServer
	handle     func(attempt) error
	transcript strings.Builder
}

func (o *observed) note(values ...any) { fmt.Fprintln(&o.transcript, values...) }

func (o *observed) run(ctx context.Context, stream grpc.ServerStream) error {
	md, _ := metadata.FromIncomingContext(ctx)
	method, _ := grpc.Method(ctx)
	_, ends := ctx.Deadline()
	o.note("attempt:", method, md, ends)
	return o.handle(attempt{ctx, stream, o.note})
}

func (o *observed) Check(ctx context.Context, _ *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	return new(healthpb.HealthCheckResponse), o.run(ctx, nil)
}

func (o *observed) Watch(_ *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	return o.run(stream.Context(), stream)
}

// recoverInto is the recovery of an interceptor in front of ours.
func recoverInto(err *error) {
	if failure := recover(); failure != nil {
		*err = status.Error(codes.Unavailable, fmt.Sprint(failure))
	}
}

func (o *observed) serve(t *testing.T, configs []httpfront.Config) healthpb.HealthClient {
	options := []grpc.ServerOption{
		grpc.UnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (_ any, err error) {
			defer recoverInto(&err)
			return next(ctx, req)
		}),
		grpc.StreamInterceptor(func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
			defer recoverInto(&err)
			return next(server, stream)
		}),
	}
	for _, cfg := range configs {
		options = append(options, grpc.ChainUnaryInterceptor(unaryInterceptor(cfg)), grpc.ChainStreamInterceptor(streamInterceptor(cfg)))
	}
	server := grpc.NewServer(options...)
	healthpb.RegisterHealthServer(server, o)
	listener := bufconn.Listen(1 << 16)
	go server.Serve(listener)
	conn, err := grpc.NewClient("passthrough:///server", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(retryPolicy),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		conn.Close()
		server.Stop()
	})
	return healthpb.NewHealthClient(conn)
}

// observe makes a call. It returns what was observed apart from the rate limit headers, and where these were.
func observe(t *testing.T, kind callKind, streaming bool, configs ...httpfront.Config) (transcript, where string) {
	o := &observed{handle: kind.handle}
	client := o.serve(t, configs)
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(t.Context(), "x-api-key", "k"), time.Hour)
	defer cancel()
	var header, trailer metadata.MD
	var err error
	messages := 0
	if streaming {
		var stream healthpb.Health_WatchClient
		stream, err = client.Watch(ctx, new(healthpb.HealthCheckRequest), grpc.Header(&header), grpc.Trailer(&trailer))
		for ; err == nil; messages++ {
			_, err = stream.Recv()
		}
	} else {
		_, err = client.Check(ctx, new(healthpb.HealthCheckRequest), grpc.Header(&header), grpc.Trailer(&trailer))
	}
	where = strings.Repeat("header", len(header["ratelimit-policy"])) + strings.Repeat("trailer", len(trailer["ratelimit-policy"]))
	ours := func(key string, _ []string) bool { return limitheaders.Includes(key) }
	maps.DeleteFunc(header, ours)
	maps.DeleteFunc(trailer, ours)
	o.note("client:", header, messages, err, trailer)
	return o.transcript.String(), where
}

func everyOption() map[string][]httpfront.Config {
	calls := rules.PerHour("calls", 1000)
	tokens := rules.PerHour("tokens", 1000)
	tokens.Estimate = 1
	unreachable := limiter(calls)
	unreachable.Fail(context.DeadlineExceeded)
	user := func(_ *http.Request, q *limit.Request) error {
		q.Key = "user"
		return nil
	}
	return map[string][]httpfront.Config{
		"defaults":   {{Checker: limiter(calls)}},
		"a delay":    {{Checker: limiter(rules.Paced("pace", 1, time.Second, 1000))}},
		"a hold":     {{Checker: limiter(rules.AtOnce("slots", 1000))}},
		"Request":    {{Checker: limiter(calls), Request: user, Edge: true}},
		"CostHeader": {{Checker: limiter(tokens), CostHeader: "X-Cost"}},
		"FailOpen":   {{Checker: unreachable, FailOpen: true}},
		"chained":    {{Checker: limiter(calls)}, {Checker: limiter(tokens)}},
	}
}

func TestAnAllowedCallBehavesAsWithoutTheLimiter(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		options := everyOption()
		for name, kind := range callKinds() {
			for streaming, place := range map[bool]string{false: kind.unary, true: kind.stream} {
				want, _ := observe(t, kind, streaming)
				for option, configs := range options {
					got, where := observe(t, kind, streaming, configs...)
					if got != want {
						t.Errorf("%s, with %s, streaming %v:\n%s\nwithout the limiter:\n%s", name, option, streaming, got, want)
					}
					if option != "FailOpen" && where != place {
						t.Errorf("%s, with %s, streaming %v: the rate limit headers are in %q, want %q", name, option, streaming, where, place)
					}
				}
			}
		}
	})
}

func TestALaterDenialKeepsItsHeaders(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		client := new(observed).serve(t, []httpfront.Config{
			{Checker: limiter(rules.PerHour("open", 5))},
			{Checker: limiter(rules.PerHour("shut", 0))},
		})
		var trailer metadata.MD
		ctx := metadata.AppendToOutgoingContext(t.Context(), "x-api-key", "k")
		_, err := client.Check(ctx, new(healthpb.HealthCheckRequest), grpc.Trailer(&trailer))
		policy := trailer["ratelimit-policy"]
		if status.Code(err) != codes.ResourceExhausted || len(policy) != 1 || !strings.Contains(policy[0], "shut") {
			t.Errorf("%v, with the trailer %v", err, trailer)
		}
	})
}
