package ringlimittest

import (
	"context"

	"github.com/ringlimit/ringlimit/limit"
)

// Reset gives a client its whole quota back, as ringlimit.Node.Reset does.
func (l *Limiter) Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error) {
	return l.view.Reset(ctx, req, rule)
}
