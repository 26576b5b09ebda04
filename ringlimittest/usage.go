package ringlimittest

import (
	"context"

	"github.com/ringlimit/ringlimit/limit"
)

// Usage reports what a client has used of its limits on all routes, as ringlimit.Node.Usage does.
func (l *Limiter) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return l.view.Usage(ctx, req)
}
