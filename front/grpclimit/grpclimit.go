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
// There, grpc-retry-pushback-ms tells a client with a retry policy when to retry, or not to retry.
//
// The headers of chained interceptors are combined as for nested middlewares. If a handler sets
// metadata with the same names on its stream, that metadata is dropped. gRPC cannot replace metadata, so
// values from [grpc.SetHeader] are sent in addition to the interceptor's values.
//
// A call holds its concurrency limits, and its limits with an estimate, until its handler returns or
// panics. Its cost is then the value passed to [Spent]. Without such a value, the cost is the number
// in [httpfront.Config].CostHeader, or otherwise the estimate.
//
// If a later interceptor in the chain denies a call, earlier interceptors refund it as [httpfront.Middleware] does.
package grpclimit

import (
	"strings"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// Interceptors is [httpfront.Middleware] for a gRPC server. The interceptors never call cfg.Denied. It panics if
// the Checker is a nil pointer.
//
// Request gets a request with the call's context, and its error ends the call as if the handler had returned it.
// CostHeader is a key of the header or trailer metadata.
//
// RefundIf gets 200 for a successful call, and otherwise the HTTP status that google.rpc.Code gives to the
// error's code. An error without a code is never refunded, because an outer interceptor may still give it one.
func Interceptors(cfg httpfront.Config) (grpc.UnaryServerInterceptor, grpc.StreamServerInterceptor) {
	i := &interceptor{limiter: httpfront.NewLimiter(cfg), costKey: costKey(strings.ToLower(cfg.CostHeader))}
	return i.unary, i.stream
}
