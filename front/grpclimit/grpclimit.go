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
//
// If a later interceptor in the chain denies a call, earlier interceptors refund it as [httpfront.Middleware] does.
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
	"github.com/ringlimit/ringlimit/front/internal/nested"
	"github.com/ringlimit/ringlimit/front/internal/spent"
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
		entry, header, err := admit(ctx, l, info.FullMethod)
		if err != nil {
			return nil, err
		}
		if !entry.Limited() {
			return handler(ctx, req)
		}
		if hold := entry.Hold(); hold != nil {
			var settle func()
			ctx, settle = costs.holding(ctx, hold)
			defer settle()
		}
		ctx, c := withCall(ctx)
		headers := c.holdBack(ctx, header)
		if headers != nil {
			defer headers.endCall()
		}
		response, err := handler(ctx, req)
		if headers != nil && err == nil {
			headers.beginResponse()
		}
		c.refundIfDenied(ctx, &entry, err)
		return response, err
	}
}

// Stream returns an interceptor that limits how often streams are opened, and how many are open at
// once.
func Stream(cfg Config) grpc.StreamServerInterceptor {
	l, costs := cfg.limiter(), cfg.costs()
	return func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		ctx := stream.Context()
		entry, header, err := admit(ctx, l, info.FullMethod)
		if err != nil {
			return err
		}
		if !entry.Limited() {
			return handler(server, stream)
		}
		if hold := entry.Hold(); hold != nil {
			var settle func()
			ctx, settle = costs.holding(ctx, hold)
			defer settle()
		}
		ctx, c := withCall(ctx)
		stream = streamWith{stream, ctx}
		if headers := c.holdBack(ctx, header); headers != nil {
			defer headers.endCall()
			stream = limitedStream{stream, headers}
		}
		err = handler(server, stream)
		c.refundIfDenied(ctx, &entry, err)
		return err
	}
}

func (c Config) limiter() *httpfront.Limiter {
	cfg := httpfront.Config{Checker: c.Checker, Identity: c.Identity, FailOpen: c.FailOpen, Edge: c.Edge, Logger: c.Logger, Unchecked: c.Unchecked}
	if c.Request != nil {
		cfg.Request = func(r *http.Request, q *limit.Request) error { return c.Request(r.Context(), q) }
	}
	return httpfront.NewLimiter(cfg)
}

// admit returns no error if the call may continue. It then returns the checked call, and its rate limit headers.
func admit(ctx context.Context, l *httpfront.Limiter, method string) (httpfront.Entry, http.Header, error) {
	headers := http.Header{}
	entry, err := l.Enter(headers, requestOf(withoutDeadline{ctx}, method))
	if err == nil && ctx.Err() == nil {
		forgetDenial(ctx)
		return entry, headers, nil
	}
	entry.Hold().Settle(0)
	spent.Waive(ctx)
	recordDenial(ctx, headers)
	return entry, nil, denial(ctx, headers, err)
}

// denial returns the error of a call that may not continue, and sets its trailer.
func denial(ctx context.Context, headers http.Header, err error) error {
	if ctx.Err() != nil { // whatever has answered then
		return status.FromContextError(ctx.Err()).Err()
	}
	p, ok := errors.AsType[*front.Problem](err)
	if !ok {
		return err
	}
	trailer := metadataOf(headers)
	trailer.Delete(nested.Carrier)
	_ = grpc.SetTrailer(ctx, trailer)
	return status.ErrorProto(grpcstatus.Of(p, headers))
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
