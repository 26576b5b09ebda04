package grpclimit

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// call is the state that the chained interceptors of one call share.
type call struct {
	headers    limitHeaders
	hasHeaders atomic.Bool                 // an interceptor has taken headers for its own
	denial     atomic.Pointer[http.Header] // of the interceptor that has denied the call
}

type callKey struct{}

// callOf returns the state that an outer interceptor has created, or nil.
func callOf(ctx context.Context) *call {
	c, _ := ctx.Value(callKey{}).(*call)
	return c
}

// withCall returns the state of a call that is allowed, and a context that contains it.
func withCall(ctx context.Context) (context.Context, *call) {
	if c := callOf(ctx); c != nil {
		return ctx, c
	}
	c := new(call)
	return context.WithValue(ctx, callKey{}, c), c
}

// recordDenial tells outer interceptors that the call is denied, with the given headers.
func recordDenial(ctx context.Context, headers http.Header) {
	if c := callOf(ctx); c != nil {
		c.denial.Store(&headers)
	}
}

// forgetDenial makes a call count that is allowed after a denial, for example on a retry.
func forgetDenial(ctx context.Context) {
	if c := callOf(ctx); c != nil {
		c.denial.Store(nil)
	}
}

// refundIfDenied refunds a call that has ended with err, if an inner interceptor has denied it.
func (c *call) refundIfDenied(ctx context.Context, entry *httpfront.Entry, err error) {
	if denial := c.denial.Load(); denial != nil && err != nil {
		entry.RefundDenied(ctx, *denial)
	}
}
