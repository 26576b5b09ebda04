package echo5limit

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/labstack/echo/v5"

	"github.com/ringlimit/ringlimit/limiter"
)

// Limit returns a middleware that allows each client n requests per period, and applies no other limit.
// The arguments mean the same as in [limiter.Limiter.Policy].
func Limit(rl *limiter.Limiter, name string, n int64, per time.Duration, options ...limiter.Option) echo.MiddlewareFunc {
	return Middleware(rl.Policy(name, n, per, options...).Config())
}

// By counts requests by the key that the function returns, like [limiter.By].
func By(key func(*echo.Context) string) limiter.Option {
	return limiter.By(func(r *http.Request) string { return key(Context(r)) })
}

// Skip exempts the requests for which the function returns true, like [limiter.Skip].
func Skip(skip func(*echo.Context) bool) limiter.Option {
	return limiter.Skip(func(r *http.Request) bool { return skip(Context(r)) })
}

// ByPath counts requests by a parameter of their route, such as "id" in "/users/:id". The parameter is
// percent-decoded, so that all its spellings share a counter.
func ByPath(name string) limiter.Option {
	return By(func(c *echo.Context) string {
		value := c.Param(name)
		if !strings.Contains(c.Request().URL.RawPath, value) { // the router has decoded the path or the parameter
			return value
		}
		if decoded, err := url.PathUnescape(value); err == nil {
			return decoded
		}
		return value
	})
}
