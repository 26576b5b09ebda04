// Package grpclimit limits the calls to a gRPC server:
//
//	cfg := grpclimit.Config{Checker: node}
//	grpc.NewServer(grpc.UnaryInterceptor(grpclimit.Unary(cfg)), grpc.StreamInterceptor(grpclimit.Stream(cfg)))
//
// A call is limited like the HTTP request that carries it. Its route is "POST
// /package.Service/Method", and its metadata are the headers. Rules and identity settings therefore
// mean the same here as in a gateway. A stream counts as one call, however many messages it has.
//
// An allowed call gets the rate limit headers as header metadata, such as ratelimit-remaining. They
// are in the trailer instead if the call ends without a message or other header metadata, so that
// clients can still retry it, or if the handler sends the header early with [grpc.SendHeader]. A denied
// call ends with RESOURCE_EXHAUSTED and a google.rpc.RetryInfo, and gets the headers in its trailer.
//
// If a handler sets metadata with the same names on its stream, that metadata is dropped. gRPC cannot
// replace metadata, so with chained interceptors the headers of the first interceptor win, and values
// from [grpc.SetHeader] are sent in addition to the interceptor's values.
//
// A call holds its concurrency limits, and its limits with an estimate, until its handler returns or
// panics. Its cost is then the value passed to [Spent]. Without such a value, the cost is the number
// in [Config].CostHeader, or otherwise the estimate.
package grpclimit

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/front/internal/grpcstatus"
	"github.com/ringlimit/ringlimit/limit"
)

// Config configures the interceptors. Only Checker is required. The fields mean the same as in
// [httpfront.Config].
type Config struct {
	Checker front.Checker // a node or a client
	// Request sets the key and the cost of a call. Its ctx is the call's context, including the values
	// that earlier interceptors added. An error ends the call as if the handler had returned it.
	Request func(ctx context.Context, q *limit.Request) error
	// Identity identifies the client. If Identity and Request are nil, the key is the metadata
	// x-api-key, or otherwise the IP address.
	Identity *httpfront.Identity
	FailOpen bool
	Edge     bool
	Logger   *slog.Logger
	// CostHeader is the key of the header or trailer metadata in which the handler reports the cost.
	CostHeader string
	// Unchecked is called for each call that the Checker could not decide.
	Unchecked func(err error, allowed bool)
}

// Unary returns an interceptor that limits unary calls.
func Unary(cfg Config) grpc.UnaryServerInterceptor {
	l, costs := cfg.limiter(), cfg.costs()
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		hold, header, err := admit(ctx, l, info.FullMethod)
		if err != nil {
			return nil, err
		}
		if hold != nil {
			var settle func()
			ctx, settle = costs.holding(ctx, hold)
			defer settle()
		}
		ctx, headers := holdBack(ctx, header)
		if headers == nil {
			return handler(ctx, req)
		}
		defer headers.endCall()
		response, err := handler(ctx, req)
		if err == nil {
			headers.beginResponse()
		}
		return response, err
	}
}

// Stream returns an interceptor that limits how often streams are opened, and how many are open at
// once.
func Stream(cfg Config) grpc.StreamServerInterceptor {
	l, costs := cfg.limiter(), cfg.costs()
	return func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		hold, header, err := admit(stream.Context(), l, info.FullMethod)
		if err != nil {
			return err
		}
		if hold != nil {
			ctx, settle := costs.holding(stream.Context(), hold)
			defer settle()
			stream = streamWith{stream, ctx}
		}
		if ctx, headers := holdBack(stream.Context(), header); headers != nil {
			defer headers.endCall()
			stream = limitedStream{streamWith{stream, ctx}, headers}
		}
		return handler(server, stream)
	}
}

func (c Config) limiter() *httpfront.Limiter {
	cfg := httpfront.Config{Checker: c.Checker, Identity: c.Identity, FailOpen: c.FailOpen, Edge: c.Edge, Logger: c.Logger, Unchecked: c.Unchecked}
	if c.Request != nil {
		cfg.Request = func(r *http.Request, q *limit.Request) error { return c.Request(r.Context(), q) }
	}
	return httpfront.NewLimiter(cfg)
}

// admit returns no error if the call may continue. It then returns what the call holds, and its rate limit
// headers.
func admit(ctx context.Context, l *httpfront.Limiter, method string) (*limit.Hold, http.Header, error) {
	headers := http.Header{}
	hold, err := l.Reserve(headers, requestOf(withoutDeadline{ctx}, method))
	if ctx.Err() != nil { // whatever has answered then
		hold.Settle(0)
		return nil, nil, status.FromContextError(ctx.Err()).Err()
	}
	if err == nil {
		return hold, headers, nil
	}
	p, ok := errors.AsType[*front.Problem](err)
	if !ok {
		return nil, nil, err
	}
	_ = grpc.SetTrailer(ctx, metadataOf(headers))
	return nil, nil, status.ErrorProto(grpcstatus.Of(p, headers))
}

// withoutDeadline ends with the call, but does not say when. The limited client chooses the deadline: with a
// short one it could have on_failure or FailOpen answer in the place of its limit.
type withoutDeadline struct{ context.Context }

func (withoutDeadline) Deadline() (time.Time, bool) { return time.Time{}, false }

// WithHiddenDeadline lets httpfront deny a call whose turn would come after its deadline.
func (c withoutDeadline) WithHiddenDeadline() context.Context { return c.Context }

// requestOf returns the HTTP request that carries a call.
func requestOf(ctx context.Context, method string) *http.Request {
	md, _ := metadata.FromIncomingContext(ctx)
	r := http.Request{Method: http.MethodPost, URL: &url.URL{Path: method}, Header: make(http.Header, len(md))}
	for name, values := range md {
		r.Header[http.CanonicalHeaderKey(name)] = values
	}
	if authority := md[":authority"]; len(authority) > 0 {
		r.Host = authority[0]
	}
	if from, ok := peer.FromContext(ctx); ok && from.Addr != nil {
		r.RemoteAddr = from.Addr.String()
	}
	return r.WithContext(ctx)
}
