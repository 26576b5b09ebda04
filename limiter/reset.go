package limiter

import (
	"context"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/front"
)

// Reset gives the client with the given key its whole quota back. It takes the same arguments as [Limiter.Allow], and
// resets the counter that Allow and a middleware with the same name and algorithm use. It is safe to retry.
//
//	err := rl.Reset(ctx, "sms", 2, time.Hour, userID)
//
// Running requests keep what they hold, so a limit with [AtOnce] cannot be reset. With the Go client, the token needs the
// permission refund.
func (l *Limiter) Reset(ctx context.Context, name string, n int64, per time.Duration, key string, opts ...Option) error {
	if per == AtOnce {
		return fmt.Errorf("limiter: the limit %q: AtOnce counts only running requests, so there is nothing to reset", name)
	}
	resetter, ok := l.checker.(front.Resetter)
	if !ok {
		return fmt.Errorf("limiter: cannot reset the limit %q, because %T does not implement front.Resetter", name, l.checker)
	}
	o := l.defaults.with(opts)
	o.cost = nil
	req, err := l.directRequest(ctx, &o, o.callerLimit(name, n, per), key)
	if err != nil {
		return err
	}
	req.Literal = true // as in a check
	_, err = resetter.Reset(ctx, req, "")
	return err
}
