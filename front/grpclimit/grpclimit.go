// Package grpclimit limits the calls to a gRPC server. For a limit in code, use Policy.Unary and Policy.Stream of
// package limiter. To apply the cluster's rules:
//
//	unary, stream := grpclimit.Interceptors(rl.Rules())
//	grpc.NewServer(grpc.ChainUnaryInterceptor(unary), grpc.ChainStreamInterceptor(stream))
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
// With chained interceptors, the client gets the headers of the most restrictive limit. If a handler sets
// metadata with the same names on its stream, that metadata is dropped. gRPC cannot replace metadata, so
// values from [grpc.SetHeader] are sent in addition to the interceptor's values.
//
// A call holds its concurrency limits, and its limits with an estimate, until its handler returns or
// panics. Its cost is then the value passed to [Spent]. Without such a value, the cost is the number
// in [Config].CostHeader, or otherwise the estimate.
//
// If a later interceptor in the chain denies a call, earlier interceptors refund it as [httpfront.Middleware] does.
package grpclimit

import (
	"context"
	"log/slog"
	"net/http"
	"strings"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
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

// Unary returns an interceptor that limits unary calls. It panics if the Checker is a nil pointer.
func Unary(cfg Config) grpc.UnaryServerInterceptor {
	unary, _ := Interceptors(cfg.forHTTP())
	return unary
}

// Stream is like [Unary] for streams. It limits how often streams are opened, and how many are open at once.
func Stream(cfg Config) grpc.StreamServerInterceptor {
	_, stream := Interceptors(cfg.forHTTP())
	return stream
}

// Interceptors is [httpfront.Middleware] for a gRPC server. The interceptors never call cfg.Denied.
//
// RefundIf gets 200 for a successful call, and otherwise the HTTP status that google.rpc.Code gives to the
// error's code. An error without a code is never refunded, because an outer interceptor may still give it one.
func Interceptors(cfg httpfront.Config) (grpc.UnaryServerInterceptor, grpc.StreamServerInterceptor) {
	i := &interceptor{limiter: httpfront.NewLimiter(cfg), costKey: costKey(strings.ToLower(cfg.CostHeader))}
	return i.unary, i.stream
}

func (c Config) forHTTP() httpfront.Config {
	cfg := httpfront.Config{
		Checker: c.Checker, Identity: c.Identity, FailOpen: c.FailOpen, Edge: c.Edge, Logger: c.Logger,
		CostHeader: c.CostHeader, Unchecked: c.Unchecked,
	}
	if c.Request != nil {
		cfg.Request = func(r *http.Request, q *limit.Request) error { return c.Request(r.Context(), q) }
	}
	return cfg
}
