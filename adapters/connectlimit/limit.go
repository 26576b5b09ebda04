package connectlimit

import (
	"context"
	"net/http"
	"time"

	"connectrpc.com/connect"

	"github.com/ringlimit/ringlimit/limiter"
)

// Limit returns an interceptor that allows each client n calls per period, and applies no other limit.
// The arguments mean the same as in [limiter.Limiter.Policy]. Limit logs a warning if it is given [limiter.Denied],
// because a denied call ends with an error and has no HTTP response of its own.
func Limit(rl *limiter.Limiter, name string, n int64, per time.Duration, options ...limiter.Option) connect.Interceptor {
	withoutDefault := []limiter.Option{limiter.Denied(nil)}
	cfg := rl.Policy(name, n, per, append(withoutDefault, options...)...).Config()
	if cfg.Denied != nil {
		cfg.Logger.Warn("an option of a limit has no effect in Connect; remove it", "limit", name, "option", "Denied")
	}
	return Interceptor(cfg)
}

// By counts calls by the key that the function returns, like [limiter.By]. The function's context has the
// values that earlier interceptors added.
func By(key func(context.Context, Call) string) limiter.Option {
	return limiter.By(func(r *http.Request) string { return key(r.Context(), CallOf(r)) })
}

// Skip exempts the calls for which the function returns true, like [limiter.Skip].
func Skip(skip func(context.Context, Call) bool) limiter.Option {
	return limiter.Skip(func(r *http.Request) bool { return skip(r.Context(), CallOf(r)) })
}
