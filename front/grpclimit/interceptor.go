package grpclimit

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/nested"
)

// interceptor limits each call in an [httpfront.Exchange].
type interceptor struct {
	limiter *httpfront.Limiter
	costKey costKey
}

func (i *interceptor) unary(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (response any, err error) {
	a, err := i.begin(ctx, info.FullMethod)
	if err != nil {
		return nil, err
	}
	httpStatus := httpfront.StatusUnknown
	defer func() { i.end(a, httpStatus, err) }()
	response, err = handler(a.ctx, request)
	if err == nil && a.outermost {
		a.call.beginResponse()
	}
	httpStatus = statusOf(ctx, err)
	return response, err
}

func (i *interceptor) stream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) (err error) {
	a, err := i.begin(stream.Context(), info.FullMethod)
	if err != nil {
		return err
	}
	httpStatus := httpfront.StatusUnknown
	defer func() { i.end(a, httpStatus, err) }()
	limited := &limitedStream{ServerStream: stream, ctx: a.ctx, call: a.call}
	err = handler(server, limited)
	if !limited.broken.Load() { // a client must not earn a refund by making its call fail
		httpStatus = statusOf(a.ctx, err)
	}
	return err
}

// An admission is a call that one interceptor has allowed.
type admission struct {
	ctx          context.Context // for the handler
	call         *call
	outermost    bool
	exchange     *httpfront.Exchange
	header       http.Header // of the exchange
	earlierCosts int         // how many values of the costKey others have set before the handler
}

// begin checks a call. If it returns an error, the call ends with it.
func (i *interceptor) begin(ctx context.Context, method string) (*admission, error) {
	outer, outermost := outerDecision(ctx, method)
	a := &admission{call: outer.call, outermost: outermost, header: maps.Clone(outer.header)}
	r := requestOf(ctx, method)
	a.exchange = i.limiter.Begin(gate.HeadersOnly(a.header), r.WithContext(withoutDeadline{ctx}), r.URL.EscapedPath())
	a.ctx = a.call.decide(a.exchange.Request(r).Context(), a.header)
	if a.exchange.Err() != nil || ctx.Err() != nil {
		return nil, a.refuse()
	}
	if a.exchange.Holds() {
		a.ctx = i.costKey.hide(a.ctx)
		a.earlierCosts = len(i.costKey.sent(ctx))
	}
	return a, nil
}

// refuse ends a call that may not continue. It sets the trailer, and returns the call's error.
func (a *admission) refuse() error {
	nested.WaiveCost(a.ctx)
	a.exchange.End(httpfront.StatusUnknown)
	if a.ctx.Err() != nil { // whatever has answered then
		return status.FromContextError(a.ctx.Err()).Err()
	}
	err := a.exchange.Err()
	_, isProblem := errors.AsType[*front.Problem](err)
	if isProblem {
		err = status.ErrorProto(a.exchange.DenialStatus())
	}
	_ = grpc.SetTrailer(a.ctx, metadataOf(a.header)) // fails only if the call has ended
	return err
}

// end settles or refunds a call whose handler has returned err, or has panicked.
func (i *interceptor) end(a *admission, httpStatus int, err error) {
	if a.outermost {
		a.call.end()
	}
	if err != nil {
		a.call.copyDenialTo(a.header)
	}
	if a.exchange.Holds() {
		costs := i.costKey.sent(a.ctx)
		if len(costs) > a.earlierCosts {
			a.header[http.CanonicalHeaderKey(string(i.costKey))] = costs
		}
	}
	a.exchange.Returned()
	a.exchange.End(httpStatus)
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
	r := http.Request{Method: http.MethodPost, URL: &url.URL{Path: method}, Header: make(http.Header, len(md)), Body: http.NoBody}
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
