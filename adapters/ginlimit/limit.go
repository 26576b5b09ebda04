package ginlimit

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/ringlimit/ringlimit/limiter"
)

// Limit returns a middleware that allows each client n requests per period, and applies no other limit.
// The arguments mean the same as in [limiter.Limiter.Policy].
func Limit(rl *limiter.Limiter, name string, n int64, per time.Duration, options ...limiter.Option) gin.HandlerFunc {
	return Middleware(rl.Policy(name, n, per, options...).Config())
}

// By counts requests by the key that the function returns, like [limiter.By].
func By(key func(*gin.Context) string) limiter.Option {
	return limiter.By(func(r *http.Request) string { return key(Context(r)) })
}

// Skip exempts the requests for which the function returns true, like [limiter.Skip].
func Skip(skip func(*gin.Context) bool) limiter.Option {
	return limiter.Skip(func(r *http.Request) bool { return skip(Context(r)) })
}

// ByPath counts requests by a parameter of their route, such as "id" in "/users/:id".
func ByPath(name string) limiter.Option {
	return By(func(c *gin.Context) string { return c.Param(name) })
}
