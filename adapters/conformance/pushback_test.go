package conformance

import (
	"context"
	"errors"
	"net"
	"net/http"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/adapters/connectlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

const retryPolicy = `{"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 3, "initialBackoff": "0.01s",
	"maxBackoff": "0.01s", "backoffMultiplier": 1, "retryableStatusCodes": ["RESOURCE_EXHAUSTED"]}}]}`

// A grpcWay serves route behind a limit, and returns the function that stops the server.
type grpcWay func(net.Listener, httpfront.Config) (stop func())

// grpcWays lacks the Connect interceptor. Connect sends headers before any error in the gRPC protocol, and a client
// never retries a call that has received headers.
func grpcWays() map[string]grpcWay {
	interceptor := func(streaming bool) grpcWay {
		return func(listener net.Listener, cfg httpfront.Config) func() {
			server := grpcServer(succeed, streaming, []httpfront.Config{cfg})
			go server.Serve(listener)
			return server.Stop
		}
	}
	return map[string]grpcWay{
		"unary":  interceptor(false),
		"stream": interceptor(true),
		"middleware": func(listener net.Listener, cfg httpfront.Config) func() {
			return serveHTTP2(listener, httpfront.Middleware(cfg)(connect.NewUnaryHandler(route, echoUnary)))
		},
	}
}

func serveHTTP2(listener net.Listener, h http.Handler) (stop func()) {
	server := &http.Server{Handler: h, Protocols: new(http.Protocols)}
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(listener)
	return func() { server.Close() }
}

// retryingClient starts a server on a network in memory, and returns a client with a retry policy.
func retryingClient(t *testing.T, serve grpcWay, cfg httpfront.Config) *grpc.ClientConn {
	listener := bufconn.Listen(1 << 16)
	t.Cleanup(serve(listener, cfg))
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
	conn, err := grpc.NewClient("passthrough:///memory", grpc.WithContextDialer(dial),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultServiceConfig(retryPolicy))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func TestAGRPCClientRetriesWhenTheQuotaIsBack(t *testing.T) {
	const day = 24 * time.Hour
	for name, serve := range grpcWays() {
		for _, test := range []struct {
			name         string
			n            int64
			per          time.Duration
			timeout      time.Duration
			maxRetryWait time.Duration
			code         codes.Code
			took         time.Duration
		}{
			{"seconds", 1, 2 * time.Second, day, 0, codes.OK, 2 * time.Second},
			{"milliseconds", 1, 100 * time.Millisecond, day, 0, codes.OK, 100 * time.Millisecond},
			{"just before the deadline", 1, 1200 * time.Millisecond, 1500 * time.Millisecond, 0, codes.OK, 1200 * time.Millisecond},
			{"after the deadline", 1, 2 * time.Second, time.Second, 0, codes.ResourceExhausted, 0},
			{"an hour", 1, time.Hour, day, 0, codes.ResourceExhausted, 0},
			{"within MaxRetryWait", 1, 2 * time.Minute, day, time.Hour, codes.OK, 2 * time.Minute},
			{"beyond MaxRetryWait", 1, 2 * time.Second, day, time.Second, codes.ResourceExhausted, 0},
			{"never", 0, time.Second, day, 0, codes.ResourceExhausted, 0},
		} {
			t.Run(name+"/"+test.name, func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					rl, err := limiter.Open(t.Context(), limiter.By(func(*http.Request) string { return "alice" }))
					if err != nil {
						t.Fatal(err)
					}
					defer rl.Close()
					cfg := rl.Policy("calls", test.n, test.per, limiter.Algorithm(limit.TokenBucket)).Config()
					cfg.MaxRetryWait = test.maxRetryWait
					cfg.Rand = noJitter
					conn := retryingClient(t, serve, cfg)
					ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
					defer cancel()
					conn.Invoke(ctx, route, new(text), new(text)) // it uses up the quota

					began := time.Now()
					err = conn.Invoke(ctx, route, new(text), new(text))
					expect(t, "code", status.Code(err), test.code)
					expect(t, "time", time.Since(began), test.took)
				})
			})
		}
	}
}

func TestADeniedConnectCallSaysWhenToRetry(t *testing.T) {
	for protocol, options := range map[string][]connect.ClientOption{"connect": nil, "grpc": {connect.WithGRPC()}, "grpc-web": {connect.WithGRPCWeb()}} {
		for per, want := range map[time.Duration]string{2 * time.Second: "2000", time.Hour: "-1", limiter.AtOnce: "1000"} {
			calls := limiter.New(ringlimittest.New(nil)).Policy("calls", 1, per, limiter.ByHeader("X-Api-Key"))
			hold, err := calls.Acquire(t.Context(), "k")
			expect(t, "Acquire", err, nil)
			if per != limiter.AtOnce {
				hold.Settle(limit.AsHeld) // while a hold is open, the wait is unknown
			}
			cfg := calls.Config()
			cfg.Rand = noJitter
			h := connect.NewUnaryHandler(route, echoUnary, connect.WithInterceptors(connectlimit.Interceptor(cfg)))

			_, err = callUnary(t.Context(), listenConnect(t, h, options...))
			denial, ok := errors.AsType[*connect.Error](err)
			if !ok {
				t.Fatalf("%s: got %v, want a denial", protocol, err)
			}
			expect(t, protocol, denial.Meta()["Grpc-Retry-Pushback-Ms"], []string{want})
			hold.Settle(limit.AsHeld)
		}
	}
}
