package remote

import (
	"context"
	"errors"

	"github.com/ringlimit/ringlimit/internal/observe/metrics"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// countResult counts what became of a check that was meant for the servers. An invalid request and a caller that has
// canceled say nothing about the servers. A caller's deadline counts, because it may always pass before the client's.
func (c *Checker) countResult(ctx context.Context, err error) {
	switch {
	case err == nil:
		c.cfg.Metrics.Asked(metrics.Answered)
	case errors.Is(ctx.Err(), context.Canceled):
	case requests.IsRefused(err), IsOutdated(err), refusesValidLimit(err):
		c.cfg.Metrics.Asked(metrics.Rejected)
	case requests.IsUnavailable(err), ctx.Err() != nil:
		c.cfg.Metrics.Asked(metrics.Unanswered)
	}
}

// refusesValidLimit reports whether the servers accept no limits in code, or no further limits. The error for an invalid
// limit names one of the limit's fields instead.
func refusesValidLimit(err error) bool {
	invalid, ok := errors.AsType[*limit.InputError](err)
	return ok && invalid.Field == "limit"
}
