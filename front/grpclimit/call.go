package grpclimit

import (
	"context"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/front/nested"
)

// call is the state that the chained interceptors of one call share.
type call struct {
	ctx         context.Context // as the outermost interceptor got it
	method      string
	latest      atomic.Pointer[decision]
	headersSent sync.Once
}

// A decision is the result of one interceptor. It does not change, so that an interceptor between two limits can retry
// the rest of the chain, even concurrently.
type decision struct {
	call *call
	// header has the rate limit headers of all limits so far, and the record of a denial.
	header http.Header
}

type decisionKey struct{}

// outerDecision returns the decision of the previous interceptor. For the outermost interceptor, it returns an empty
// decision of a new call.
func outerDecision(ctx context.Context, method string) (d *decision, outermost bool) {
	d, found := ctx.Value(decisionKey{}).(*decision)
	if found && d.call.method == method {
		return d, false
	}
	return &decision{call: &call{ctx: ctx, method: method}, header: http.Header{}}, true
}

// decide records a decision, and returns the context for the next interceptor.
func (c *call) decide(ctx context.Context, header http.Header) context.Context {
	d := &decision{call: c, header: maps.Clone(header)}
	c.latest.Store(d)
	return context.WithValue(ctx, decisionKey{}, d)
}

func (d *decision) isDenial() bool {
	_, denied := nested.FindDenial(d.header)
	return denied
}

// copyDenialTo records in an outer interceptor's header that an inner interceptor has denied the call, if it has.
func (c *call) copyDenialTo(header http.Header) {
	denial, denied := nested.FindDenial(c.latest.Load().header)
	if denied {
		nested.RecordDenial(header, denial)
	}
}
