package httpfront

import (
	"context"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"reflect"
	"sync"

	"google.golang.org/genproto/googleapis/rpc/status"

	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/front/nested"
	"github.com/ringlimit/ringlimit/internal/verdicts"
)

// StatusUnknown tells [Exchange.End] that the response's status is not known, for example after a panic.
// Such a request is never refunded.
const StatusUnknown = 0

// An Exchange limits one request in a framework that has its own handlers and responses. It does the work
// of [Middleware] in steps. An adapter for the framework
//
//  1. calls [Limiter.Begin], and then Request;
//  2. calls Deny and stops, if Err is not nil;
//  3. runs the handler, and calls RestoreHeaders before the response begins;
//  4. calls Returned when the handler has returned or panicked;
//  5. calls End when it knows the final status.
type Exchange struct {
	limiter   *Limiter
	admission gate.Admission
	err       error
	checked   *http.Request // the argument of Begin, until Request has allowed the handler to run
	header    http.Header   // of the response
	pinned    limitheaders.Pinned
	ending    ending // filled in by Request and Returned

	// Request sets these.
	ctx               context.Context
	copied            *requestCopy // nil if the handler gets the original request
	earlierCostHeader []string

	// Returned sets these.
	refundable bool
	isRPC      bool // status 200 does not mean that the request has succeeded

	settled sync.Once
	ended   sync.Once
}

// Begin checks a request, waits for any delay, and sets the rate limit headers of w. It writes no response.
// path is the percent-encoded path by which the framework chooses the handler. Rules are matched against
// path instead of r.URL.
//
// If an earlier Exchange or middleware has set rate limit headers in w, they are combined as for nested middlewares.
func (l *Limiter) Begin(w http.ResponseWriter, r *http.Request, path string) *Exchange {
	x := &Exchange{limiter: l, checked: r, header: w.Header()}
	earlier := limitheaders.Pin(x.header)
	x.err = l.admit(w, r, path, &x.admission)
	earlier.Restore(x.header)
	x.pinned = limitheaders.Pin(x.header)
	return x
}

// Request returns the request that the handler must get in place of r. That is r itself, unless the
// request has a limit in code, holds something or may be refunded.
//
// Begin may have been given a copy of r, so that [Config].Request finds the framework's own values in its
// context. If Config.Request has read the copy's form or replaced its body, r gets that form and body too.
func (x *Exchange) Request(r *http.Request) *http.Request {
	adoptBodyAndForms(r, x.checked)
	if x.err != nil {
		return r
	}
	x.checked = nil
	x.ctx = r.Context()
	watchesBody := x.mayRefund() && gate.HasBody(r)
	if !x.Holds() && !watchesBody && x.admission.Limit == nil {
		return r
	}
	x.copied = newRequestCopy(r)
	if x.Holds() {
		x.prepareForCost()
	} else if x.admission.Limit != nil {
		x.copied.setContext(x.limiter.handlerContext(x.ctx, &x.admission))
	}
	if watchesBody || x.copied.mayGainTrailer() {
		x.copied.watchBody()
	}
	return x.copied.handOut()
}

// adoptBodyAndForms gives r the body and the forms of its copy. It writes to r only if they differ, so that
// callers can share a request among goroutines.
func adoptBodyAndForms(r, copied *http.Request) {
	type content struct {
		body           io.ReadCloser
		form, postForm url.Values
		multipartForm  *multipart.Form
	}
	contentOf := func(r *http.Request) reflect.Value {
		return reflect.ValueOf(content{r.Body, r.Form, r.PostForm, r.MultipartForm})
	}
	if !sameValue(contentOf(r), contentOf(copied)) {
		r.Body, r.Form, r.PostForm, r.MultipartForm = copied.Body, copied.Form, copied.PostForm, copied.MultipartForm
	}
}

// prepareForCost lets the handler, and nobody else, report the request's cost.
func (x *Exchange) prepareForCost() {
	ctx, cost := nested.WithCost(x.limiter.handlerContext(x.ctx, &x.admission))
	x.ending.told = cost
	x.copied.setContext(ctx)
	x.copied.hideHeader(x.limiter.costHeader)
	x.earlierCostHeader = headerOrTrailer(x.header, x.limiter.costHeader)
}

// Err returns nil if the request may continue. Otherwise it returns the error from [Config].Request, or a
// *[front.Problem].
func (x *Exchange) Err() error { return x.err }

// Holds reports whether the request holds a concurrency limit, an estimate, or a cost that [Config].RefundIf may refund.
func (x *Exchange) Holds() bool { return x.admission.Hold != nil }

func (x *Exchange) mayRefund() bool {
	return x.limiter.refundIf != nil && (x.Holds() || len(verdicts.Charged(&x.admission.Verdict)) > 0)
}

// Deny answers a request that may not continue, as [Middleware] does. w must have the same header map as
// the writer that Begin got.
func (x *Exchange) Deny(w http.ResponseWriter) {
	defer x.limiter.recordDenial(x.header, &x.admission)
	problem := x.limiter.gate.Problem(x.err)
	if isGRPC(x.checked.Header) {
		x.limiter.writeGRPC(w, x.checked, problem, &x.admission)
		return
	}
	x.limiter.refuse(w, x.checked, problem, &x.admission)
}

// DenialStatus is an alternative to Deny for RPC frameworks. It returns the denial as a gRPC status, and adds
// grpc-retry-pushback-ms to the response's headers. It also releases the holds of an HTTP middleware around the
// framework, which cannot see the denial.
func (x *Exchange) DenialStatus() *status.Status {
	nested.WaiveCost(x.checked.Context())
	problem := x.limiter.gate.Problem(x.err)
	x.limiter.setPushback(x.header, x.checked, problem, &x.admission.Verdict)
	return grpcStatusOf(problem, x.header)
}

// RestoreHeaders undoes the handler's changes to the rate limit headers.
func (x *Exchange) RestoreHeaders() { x.pinned.Restore(x.header) }

// Returned records that the handler has returned or panicked. It reads [Config].CostHeader from the
// response's headers, and restores the rate limit headers.
func (x *Exchange) Returned() {
	x.RestoreHeaders()
	x.ending.denial, x.ending.denied = nested.FindDenial(x.header)
	clientFailed := x.ctx.Err() != nil // a client must not earn a refund by making its request fail
	if x.copied != nil {
		x.copied.publish()
		clientFailed = clientFailed || x.copied.watched.broken.Load()
	}
	if x.Holds() {
		x.ending.costHeader = unlessSame(headerOrTrailer(x.header, x.limiter.costHeader), x.earlierCostHeader)
	}
	x.refundable = x.mayRefund() && !clientFailed
	x.isRPC = x.refundable && mayBeFailedRPC(x.header)
}

// NeedsStatus reports whether the status matters to End. Call it after Returned.
func (x *Exchange) NeedsStatus() bool { return x.refundable }

// MayNotEnd is for a caller that waits for the status after Returned, but may never learn it. The hold is
// then settled when the request's context ends, or at once if that context cannot end. A later call of End
// still refunds the request's charge.
func (x *Exchange) MayNotEnd() {
	switch {
	case !x.Holds():
	case x.ctx.Done() == nil:
		x.settle(false)
	default:
		context.AfterFunc(x.ctx, func() { x.settle(false) })
	}
}

// End settles the request's hold. It refunds the request if [Config].RefundIf accepts the status, or if an inner
// middleware has denied it as described for [Middleware]. There is no refund without an earlier call of Returned.
// End may be called from any goroutine, and only the first call has an effect.
func (x *Exchange) End(status int) {
	x.ended.Do(func() {
		defer x.settle(false) // if RefundIf panics
		known := status != StatusUnknown && (status != http.StatusOK || !x.isRPC)
		switch {
		case x.refundable && known && x.limiter.refundIf(status):
			x.settle(true)
			x.limiter.refundAll(x.ctx, &x.admission)
		case x.ending.denied:
			x.settle(false)
			x.limiter.refundDenied(x.ctx, &x.admission, x.ending.denial)
		}
	})
}

func (x *Exchange) settle(refund bool) {
	if x.Holds() {
		x.settled.Do(func() { x.limiter.settle(&x.admission, &x.ending, refund) })
	}
}

// sameValue compares two values of one type without following references.
func sameValue(x, y reflect.Value) bool {
	switch x.Kind() {
	case reflect.Map, reflect.Func:
		return x.Pointer() == y.Pointer()
	case reflect.Slice:
		return x.Pointer() == y.Pointer() && x.Len() == y.Len()
	case reflect.Interface:
		if x.IsNil() || y.IsNil() {
			return x.IsNil() == y.IsNil()
		}
		return x.Elem().Type() == y.Elem().Type() && sameValue(x.Elem(), y.Elem())
	case reflect.Struct:
		for i := range x.NumField() {
			if !sameValue(x.Field(i), y.Field(i)) {
				return false
			}
		}
		return true
	}
	return x.Comparable() && x.Equal(y)
}
