package nested

import (
	"context"
	"log/slog"
	"sync"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// Warnings makes a middleware log each of two mistakes once: counting a request twice, and reporting a cost that no limit
// waits for. No single limit can see them, so a request's context records all its limits in code.
type Warnings struct {
	Logger *slog.Logger

	countedTwice sync.Once
	noEstimate   sync.Once
}

// A record is a context that knows one limit.
type record struct {
	context.Context
	limit    *limit.CallerLimit
	key      string // empty if the request was not counted
	holds    bool
	warnings *Warnings
	outer    *record
}

type recordKey struct{}

func (r *record) Value(key any) any {
	if key == (recordKey{}) {
		return r
	}
	return r.Context.Value(key)
}

func innermost(ctx context.Context) *record {
	r, _ := ctx.Value(recordKey{}).(*record)
	return r
}

// WithLimit returns the context for the handler of req, which must have a Limit. The result is a pointer.
func WithLimit(ctx context.Context, req *limit.Request, holds bool, warnings *Warnings) context.Context {
	r := &record{Context: ctx, limit: req.Limit, holds: holds, warnings: warnings, outer: innermost(ctx)}
	if !req.Peek {
		r.key = req.Key
	}
	return r
}

// WarnIfCounted warns if a middleware has already counted the request of ctx in the counter that req selects.
func WarnIfCounted(ctx context.Context, req *limit.Request, log *slog.Logger) {
	if req.Limit == nil || req.Key == "" || req.Peek {
		return
	}
	for r := innermost(ctx); r != nil; r = r.outer {
		if r.key == req.Key && requests.ShareCounters(r.limit, req.Limit) {
			r.warnings.countedTwice.Do(func() {
				log.Warn("a request is counted twice under one name; apply the limit once, or give each limit its own name", "limit", r.limit.Name)
			})
			return
		}
	}
}

// warnIfNoEstimate warns that no limit takes the cost that a handler reports. holders is the number of middlewares
// that hold something for the request, including those that apply rules.
func warnIfNoEstimate(ctx context.Context, holders int) {
	inner := innermost(ctx)
	for r := inner; r != nil; r = r.outer {
		if r.limit.Estimate > 0 {
			return
		}
		if r.holds {
			holders--
		}
	}
	if inner == nil || holders > 0 { // a rule may have an estimate
		return
	}
	inner.warnings.noEstimate.Do(func() {
		inner.warnings.Logger.Warn("the reported cost has no effect, because no limit of the request has the option Estimate", "limit", inner.limit.Name)
	})
}
