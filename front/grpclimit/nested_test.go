package grpclimit_test

import (
	"context"
	"net/http"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// contextStream is a stream that has nothing but a context.
type contextStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s contextStream) Context() context.Context { return s.ctx }

func callUnaryChain(ctx context.Context, outer, inner httpfront.Config) error {
	info := &grpc.UnaryServerInfo{FullMethod: "/a.B/C"}
	_, err := unaryInterceptor(outer)(ctx, nil, info, func(ctx context.Context, req any) (any, error) {
		return unaryInterceptor(inner)(ctx, req, info, func(context.Context, any) (any, error) { return nil, nil })
	})
	return err
}

func callStreamChain(ctx context.Context, outer, inner httpfront.Config) error {
	info := &grpc.StreamServerInfo{FullMethod: "/a.B/C"}
	return streamInterceptor(outer)(nil, contextStream{ctx: ctx}, info, func(_ any, stream grpc.ServerStream) error {
		return streamInterceptor(inner)(nil, stream, info, func(any, grpc.ServerStream) error { return nil })
	})
}

func TestALaterInterceptorsDenialIsRefunded(t *testing.T) {
	tokens := rules.PerHour("tokens", 1000)
	tokens.Estimate = 100
	ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("x-api-key", "ann"))
	chains := map[string]func(context.Context, httpfront.Config, httpfront.Config) error{"unary": callUnaryChain, "stream": callStreamChain}
	for kind, callChain := range chains {
		for innerKey, wantCalls := range map[string]int64{"ann": 2, "acme": 5} {
			outer := limiter(rules.PerHour("calls", 10), tokens)
			inner := httpfront.Config{Checker: limiter(rules.PerHour("burst", 2)), Request: func(_ *http.Request, q *limit.Request) error {
				q.Key = innerKey
				return nil
			}}
			var err error
			for range 5 {
				err = callChain(ctx, httpfront.Config{Checker: outer}, inner)
			}
			v, _ := outer.Check(ctx, limit.Request{Key: "ann", Peek: true})
			calls, spent := 10-v.Limits()[0].Remaining, 1000-v.Limits()[1].Remaining
			if status.Code(err) != codes.ResourceExhausted || calls != wantCalls || spent != 200 {
				t.Errorf("%s, inner key %s: got %v, %d calls and %d tokens; want %d and 200", kind, innerKey, err, calls, spent, wantCalls)
			}
		}
	}
}
