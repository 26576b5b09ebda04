package nested

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/limit"
)

// Cost is where a handler leaves what its request has cost. It is safe for concurrent use.
type Cost struct {
	units atomic.Int64
	outer *Cost // of a middleware further out, which holds for the same request
}

type costKey struct{}

// WithCost returns the context for a handler, and the Cost that [ReportCost] sets in that context.
func WithCost(ctx context.Context) (context.Context, *Cost) {
	c := new(Cost)
	c.units.Store(limit.AsHeld)
	c.outer, _ = ctx.Value(costKey{}).(*Cost)
	return context.WithValue(ctx, costKey{}, c), c
}

// ReportCost sets the cost for each middleware that holds for the request. It ignores a negative one.
func ReportCost(ctx context.Context, units int64) {
	holders := 0
	for c, _ := ctx.Value(costKey{}).(*Cost); c != nil; c = c.outer {
		holders++
		if units >= 0 {
			c.units.Store(units)
		}
	}
	warnIfNoEstimate(ctx, holders)
}

// WaiveCost sets the cost to 0 for each middleware that holds for the request, unless it has been told a cost.
func WaiveCost(ctx context.Context) {
	for c, _ := ctx.Value(costKey{}).(*Cost); c != nil; c = c.outer {
		c.units.CompareAndSwap(limit.AsHeld, 0)
	}
}

// Units returns what was told, or else the last of the values of a header, or else limit.AsHeld. usable is false if
// that value was needed, and is no cost.
func (c *Cost) Units(header []string) (units int64, usable bool) {
	units = c.units.Load()
	if units >= 0 || len(header) == 0 {
		return units, true
	}
	n, err := strconv.ParseUint(strings.TrimSpace(header[len(header)-1]), 10, 64)
	if err != nil || n > limit.MaxCost {
		return limit.AsHeld, false
	}
	return int64(n), true
}
