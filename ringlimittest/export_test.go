package ringlimittest

import (
	"context"

	"github.com/ringlimit/ringlimit/limit"
)

// CheckExplained lets the tests put a Limiter behind the HTTP API.
func (l *Limiter) CheckExplained(ctx context.Context, req limit.Request) (limit.Verdict, []byte, error) {
	return l.engine.CheckExplained(ctx, req)
}
