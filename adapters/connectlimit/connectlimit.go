// Package connectlimit limits the calls to Connect handlers:
//
//	limits := connect.WithInterceptors(connectlimit.Limit(rl, "ip", 100, time.Minute))
//	mux.Handle(smsv1connect.NewSMSServiceHandler(service, limits))
//
// To use a limit in other places as well, declare a [limiter.Policy], and pass its Config to [Interceptor].
//
// A call's route is "POST /package.Service/Method". A stream counts as one call, however many messages it
// has. A denied call ends with resource_exhausted, a google.rpc.RetryInfo, grpc-retry-pushback-ms and the rate
// limit headers, in the Connect, gRPC and gRPC-Web protocols.
package connectlimit

import (
	"context"
	"errors"
	"net/http"

	"connectrpc.com/connect"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// Interceptor is [httpfront.Middleware] for Connect handlers. It has no effect on a client, and never calls
// cfg.Denied. A *[connect.Error] from cfg.Request ends the call as if the handler had returned it.
//
// RefundIf gets 200 for a successful call, and otherwise the HTTP status that the Connect protocol gives to
// the error's code. An error without a code is never refunded, because an outer interceptor may still give
// it one.
func Interceptor(cfg httpfront.Config) connect.Interceptor {
	return &interceptor{limiter: httpfront.NewLimiter(cfg), costHeader: http.CanonicalHeaderKey(cfg.CostHeader)}
}

// Spent reports that the total cost of a call is n, like [httpfront.Spent]. ctx is the handler's context.
func Spent(ctx context.Context, n int64) { httpfront.Spent(new(http.Request).WithContext(ctx), n) }

type interceptor struct {
	limiter    *httpfront.Limiter
	costHeader string
}

func (i *interceptor) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

func (i *interceptor) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, request connect.AnyRequest) (response connect.AnyResponse, err error) {
		if request.Spec().IsClient {
			return next(ctx, request)
		}
		call := Call{Spec: request.Spec(), Peer: request.Peer(), Header: request.Header(), Message: request.Any()}
		ctx, headers, outermost := withLimitHeaders(ctx, call)
		metadata := unaryMetadata(ctx)
		if outermost {
			defer func() { headers.sendWithUnary(metadata, response, err) }()
		}
		ctx, x, err := i.begin(ctx, call, headers)
		if err != nil {
			return nil, err
		}
		status := httpfront.StatusUnknown
		defer func() {
			if err == nil && response != nil {
				i.returned(x, headers, metadata.header, response.Header(), metadata.trailer, response.Trailer())
			} else {
				i.returned(x, headers, metadata.header, metadata.trailer)
			}
			x.End(status)
		}()
		response, err = next(ctx, request)
		status = statusOf(ctx, err)
		return response, err
	}
}

func (i *interceptor) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, conn connect.StreamingHandlerConn) (err error) {
		call := Call{Spec: conn.Spec(), Peer: conn.Peer(), Header: conn.RequestHeader()}
		ctx, headers, outermost := withLimitHeaders(ctx, call)
		s := &stream{StreamingHandlerConn: conn}
		if outermost {
			s.unsent = headers
			defer func() { s.sendLimitHeaders(err) }()
		}
		ctx, x, err := i.begin(ctx, call, headers)
		if err != nil {
			return err
		}
		status := httpfront.StatusUnknown
		defer func() {
			i.returned(x, headers, conn.ResponseHeader(), conn.ResponseTrailer())
			x.End(status)
		}()
		err = next(ctx, s)
		if !s.broken.Load() {
			status = statusOf(ctx, err)
		}
		return err
	}
}

// begin checks a call. It returns the handler's context, or the error with which the call ends.
func (i *interceptor) begin(ctx context.Context, call Call, headers *limitHeaders) (context.Context, *httpfront.Exchange, error) {
	r := call.request(ctx)
	checked := r.WithContext(withoutDeadline{context.WithValue(ctx, callKey{}, call)})
	x := i.limiter.Begin(headers, checked, r.URL.EscapedPath())
	r = x.Request(r)
	if x.Err() != nil {
		return nil, nil, denial(ctx, x)
	}
	if ctx.Err() != nil { // the client's deadline may have made on_failure answer
		httpfront.Spent(r, 0)
		x.End(httpfront.StatusUnknown)
		return nil, nil, ctx.Err()
	}
	if x.Holds() {
		delete(call.Header, i.costHeader) // so that a handler cannot echo a cost from the client
	}
	return r.Context(), x, nil
}

// returned tells the exchange that the handler has returned, and shows it the cost header from the handler's
// metadata. The last value counts.
func (i *interceptor) returned(x *httpfront.Exchange, headers *limitHeaders, metadata ...http.Header) {
	for _, m := range metadata {
		if values := m[i.costHeader]; len(values) > 0 {
			headers.header[i.costHeader] = values
		}
	}
	x.Returned()
	delete(headers.header, i.costHeader)
}

func denial(ctx context.Context, x *httpfront.Exchange) error {
	if _, ok := errors.AsType[*connect.Error](x.Err()); ok {
		return x.Err()
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	status := x.DenialStatus()
	err := connect.NewError(connect.Code(status.GetCode()), errors.New(status.GetMessage()))
	for _, message := range status.GetDetails() {
		if detail, invalid := connect.NewErrorDetail(message); invalid == nil {
			err.AddDetail(detail)
		}
	}
	return err
}
