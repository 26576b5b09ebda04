package conformance

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringlimit/ringlimit/adapters/connectlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/rules"
)

type textClient = connect.Client[text, text]

// listenConnect serves a handler over HTTP/2, and returns a client with the API key "k".
func listenConnect(t *testing.T, h http.Handler, options ...connect.ClientOption) *textClient {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("X-Api-Key", "k")
		h.ServeHTTP(w, r)
	}))
	server.Config.Protocols = &protocols
	server.Start()
	t.Cleanup(server.Close)
	client := &http.Client{Transport: &http.Transport{Protocols: &protocols}}
	t.Cleanup(client.CloseIdleConnections)
	return connect.NewClient[text, text](client, server.URL+route, options...)
}

func echoUnary(_ context.Context, r *connect.Request[text]) (*connect.Response[text], error) {
	response := connect.NewResponse(r.Msg)
	response.Header().Set("RateLimit-Remaining", "555")
	return response, nil
}

func echoStream(_ context.Context, stream *connect.BidiStream[text, text]) error {
	stream.ResponseHeader().Set("RateLimit-Remaining", "555")
	for {
		message, err := stream.Receive()
		if errors.Is(err, io.EOF) {
			stream.ResponseTrailer().Set("X-Cost", "7")
			return nil
		}
		if err != nil {
			return connect.NewError(connect.CodeInternal, err)
		}
		if err := stream.Send(message); err != nil {
			return err
		}
	}
}

func callUnary(ctx context.Context, client *textClient) (http.Header, error) {
	response, err := client.CallUnary(ctx, connect.NewRequest(wrapperspb.String("hello")))
	if err != nil {
		return nil, err
	}
	return response.Header(), nil
}

func callStream(ctx context.Context, client *textClient) (http.Header, error) {
	stream := client.CallBidiStream(ctx)
	defer stream.CloseResponse()
	stream.Send(wrapperspb.String("hello")) // Receive reports any error
	stream.Send(wrapperspb.String("again"))
	stream.CloseRequest()
	for {
		if _, err := stream.Receive(); errors.Is(err, io.EOF) {
			return stream.ResponseHeader(), nil
		} else if err != nil {
			return nil, err
		}
	}
}

func TestConnectProtocols(t *testing.T) {
	bothWays(t, func(t *testing.T, w way) {
		for protocol, options := range map[string][]connect.ClientOption{"connect": nil, "grpc": {connect.WithGRPC()}, "grpc-web": {connect.WithGRPCWeb()}} {
			for _, kind := range []string{"unary", "stream"} {
				t.Run(protocol+"/"+kind, func(t *testing.T) {
					rl := w.limiter(t)
					limits := connect.WithInterceptors(connectlimit.Limit(rl, "wide", 9, time.Hour), connectlimit.Limit(rl, "narrow", 1, time.Hour))
					h, call := connect.NewUnaryHandler(route, echoUnary, limits), callUnary
					if kind == "stream" {
						h, call = connect.NewBidiStreamHandler(route, echoStream, limits), callStream
					}
					client := listenConnect(t, h, options...)

					header, err := call(t.Context(), client)
					expect(t, "the first error", err, nil)
					expect(t, "remaining", header["Ratelimit-Remaining"], []string{"0"})

					_, err = call(t.Context(), client)
					denial, ok := errors.AsType[*connect.Error](err)
					if !ok || denial.Code() != connect.CodeResourceExhausted || len(denial.Details()) != 1 {
						t.Fatalf("got %v, want resource_exhausted with one detail", err)
					}
					expect(t, "detail", denial.Details()[0].Type(), "google.rpc.RetryInfo")
					expect(t, "values of Retry-After", len(denial.Meta()["Retry-After"]), 1)
					expect(t, "limit", denial.Meta()["Ratelimit-Limit"], []string{"1"})
				})
			}
		}
	})
}

func TestAConnectInterceptorOfAPolicyAnswersAsLimitDoes(t *testing.T) {
	options := []limiter.Option{
		connectlimit.By(func(_ context.Context, c connectlimit.Call) string { return c.Header.Get("X-User") }),
		limiter.Headers("RateLimit-Remaining"),
		limiter.Denied(func(w http.ResponseWriter, _ *http.Request, _ *limit.Verdict) { io.WriteString(w, "for HTTP") }),
		limiter.Logger(slog.New(slog.DiscardHandler)),
	}
	answers := func(interceptor connect.Interceptor) (all []any) {
		url := listen(t, connect.NewUnaryHandler(route, echoUnary, connect.WithInterceptors(interceptor)))
		for _, user := range []string{"ann", "ann", "bob"} {
			got := post(t, url+route, "X-User", user)
			all = append(all, got.status, got.header["Ratelimit-Remaining"], got.header["Ratelimit-Limit"], strings.Contains(got.body, "for HTTP"))
		}
		return all
	}
	bothWays(t, func(t *testing.T, w way) {
		const want = "[200 [0] [] false 429 [0] [] false 200 [0] [] false]"
		expect(t, "Limit", answers(connectlimit.Limit(w.limiter(t), "calls", 1, time.Hour, options...)), want)
		expect(t, "Interceptor", answers(connectlimit.Interceptor(w.limiter(t).Policy("calls", 1, time.Hour, options...).Config())), want)
	})
}

func TestAConnectStreamKeepsItsHold(t *testing.T) {
	bothWays(t, func(t *testing.T, w way) {
		l := w.holding(t)
		limits := connect.WithInterceptors(connectlimit.Interceptor(httpfront.Config{Checker: l, CostHeader: "X-Cost"}))
		stream := listenConnect(t, connect.NewBidiStreamHandler(route, echoStream, limits)).CallBidiStream(t.Context())
		defer stream.CloseResponse()
		stream.Send(wrapperspb.String("hello"))
		if _, err := stream.Receive(); err != nil {
			t.Fatal(err)
		}
		expect(t, "during the stream", usage(l), "100 1 1")
		stream.CloseRequest()
		expectUsage(t, l, "7 0 1")
	})
}

func TestAConnectClientCannotEarnARefund(t *testing.T) {
	bothWays(t, func(t *testing.T, w way) {
		t.Run("by a broken stream", func(t *testing.T) {
			l := w.holding(t)
			limits := connect.WithInterceptors(connectlimit.Interceptor(httpfront.Config{Checker: l, RefundIf: httpfront.ServerError}))
			h := connect.NewBidiStreamHandler(route, echoStream, limits, connect.WithReadMaxBytes(1))
			_, err := callStream(t.Context(), listenConnect(t, h))
			expect(t, "code", connect.CodeOf(err), connect.CodeInternal)
			expectUsage(t, l, "100 0 1")
		})
		t.Run("by a deadline", func(t *testing.T) {
			l := w.holding(t)
			limits := connect.WithInterceptors(connectlimit.Interceptor(httpfront.Config{Checker: l, RefundIf: httpfront.ServerError}))
			h := connect.NewUnaryHandler(route, func(context.Context, *connect.Request[text]) (*connect.Response[text], error) {
				return nil, connect.NewError(connect.CodeDeadlineExceeded, errors.New("too little time is left"))
			}, limits)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			callUnary(ctx, listenConnect(t, h))
			expectUsage(t, l, "100 0 1")
		})
	})
}

// lateChecker allows every request, but only after its caller has given up.
type lateChecker struct{ front.Checker }

func (lateChecker) Check(ctx context.Context, _ limit.Request) (limit.Verdict, error) {
	<-ctx.Done()
	return limit.Verdict{Allowed: true}, nil
}

func TestAConnectCallDoesNotRunAfterItsDeadline(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	limited := connectlimit.Interceptor(httpfront.Config{Checker: lateChecker{}, Request: func(_ *http.Request, q *limit.Request) error {
		q.Key = "ann"
		return nil
	}})
	_, err := limited.WrapUnary(func(context.Context, connect.AnyRequest) (connect.AnyResponse, error) {
		return nil, errors.New("the handler has run")
	})(ctx, connect.NewRequest(new(text)))
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

func TestAConnectGetMatchesTheRuleForPost(t *testing.T) {
	bothWays(t, func(t *testing.T, w way) {
		cfg := httpfront.Config{Checker: w.checker(t, rules.PerHour("calls", 1).For("POST "+route))}
		safe := connect.WithIdempotency(connect.IdempotencyNoSideEffects)
		h := connect.NewUnaryHandler(route, echoUnary, safe, connect.WithInterceptors(connectlimit.Interceptor(cfg)))
		client := listenConnect(t, h, safe, connect.WithHTTPGet())
		callUnary(t.Context(), client)
		_, err := callUnary(t.Context(), client)
		expect(t, "code", connect.CodeOf(err), connect.CodeResourceExhausted)
	})
}

func TestAConnectClientIsNotLimited(t *testing.T) {
	l := holding()
	l.Fail(errors.New("must not be called"))
	limits := connect.WithInterceptors(connectlimit.Interceptor(httpfront.Config{Checker: l}))
	_, err := callUnary(t.Context(), listenConnect(t, connect.NewUnaryHandler(route, echoUnary), limits))
	expect(t, "error", err, nil)
}

// A gRPC-Web client retries only a call that has failed with nothing but trailers.
func TestAFailedGRPCWebCallStaysTrailersOnly(t *testing.T) {
	limits := connect.WithInterceptors(connectlimit.Interceptor(httpfront.Config{Checker: holding()}))
	h := connect.NewUnaryHandler(route, func(context.Context, *connect.Request[text]) (*connect.Response[text], error) {
		return nil, connect.NewError(connect.CodeUnavailable, errors.New("try again"))
	}, limits)
	r := httptest.NewRequest("POST", route, strings.NewReader("\x00\x00\x00\x00\x00"))
	r.Header.Set("Content-Type", "application/grpc-web+proto")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	expect(t, "status and body", []any{w.Header()["Grpc-Status"], w.Body.Len()}, "[[14] 0]")
	expect(t, "policies", len(w.Header()["Ratelimit-Policy"]), 1)
}

func TestAConnectCallTakesNoTurnAfterItsDeadline(t *testing.T) {
	bothWays(t, func(t *testing.T, w way) {
		cfg := httpfront.Config{Checker: w.checker(t, rules.Paced("calls", 1, time.Hour, 5))}
		client := listenConnect(t, connect.NewUnaryHandler(route, echoUnary, connect.WithInterceptors(connectlimit.Interceptor(cfg))))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := callUnary(ctx, client)
		expect(t, "the first error", err, nil)
		_, err = callUnary(ctx, client)
		expect(t, "the second code", connect.CodeOf(err), connect.CodeResourceExhausted)
	})
}
