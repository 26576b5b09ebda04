// Package echo5limit limits the requests to an application that uses version 5 of Echo:
//
//	e.Use(echo5limit.Limit(rl, "ip", 100, time.Minute))
//	e.POST("/sms", send, auth, echo5limit.Limit(rl, "sms", 2, time.Hour, echo5limit.By(userID)))
//
// The options of package limiter work too. To use a limit in other places as well, declare a [limiter.Policy], and
// pass its Config to [Middleware].
package echo5limit

import (
	"cmp"
	"context"
	"net/http"

	"github.com/labstack/echo/v5"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// Middleware is [httpfront.Middleware] for Echo. It writes a denial itself, without Echo's error handler.
// An error from cfg.Request that is an [echo.HTTPStatusCoder], such as [echo.ErrUnauthorized], does go to the
// error handler.
//
// If a handler returns an error, RefundIf gets the status that the error handler then writes.
func Middleware(cfg httpfront.Config) echo.MiddlewareFunc {
	l := httpfront.NewLimiter(cfg)
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c *echo.Context) error {
			r := c.Request()
			c.SetRequest(r.WithContext(context.WithValue(r.Context(), contextKey{}, c)))
			for _, param := range c.PathValues() { // for limiter.ByPath
				c.Request().SetPathValue(param.Name, param.Value)
			}
			x := l.Begin(c.Response(), c.Request(), cmp.Or(r.URL.RawPath, r.URL.EscapedPath()))
			c.SetRequest(x.Request(r))
			if x.Err() != nil {
				return deny(c, x)
			}
			return serve(c, x, next)
		}
	}
}

func deny(c *echo.Context, x *httpfront.Exchange) error {
	if echo.StatusCode(x.Err()) != 0 {
		return x.Err()
	}
	w := new(denialWriter)
	stopWatching := watchResponse(c, func() { w.answered = true })
	defer stopWatching()
	w.ResponseWriter = c.Response()
	x.Deny(w)
	return nil
}

// denialWriter drops the default status if cfg.Denied has answered through the Echo context.
type denialWriter struct {
	http.ResponseWriter
	answered bool
}

func (w *denialWriter) WriteHeader(status int) {
	if !w.answered {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *denialWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// serve runs the handler, and ends the exchange.
func serve(c *echo.Context, x *httpfront.Exchange, next echo.HandlerFunc) (err error) {
	stopWatching := watchResponse(c, x.RestoreHeaders)
	panicked := true
	defer func() {
		status := stopWatching()
		x.Returned()
		switch {
		case !panicked && status != httpfront.StatusUnknown:
			x.End(status)
		case err != nil && x.NeedsStatus():
			endAfterErrorHandler(c, x)
		case !panicked && err == nil && c.Request().Header.Get("Upgrade") == "": // Echo does not record a hijack
			x.End(x.UnwrittenStatus("github.com/labstack/echo/", "github.com/ringlimit/ringlimit/adapters/echo5limit."))
		default:
			x.End(httpfront.StatusUnknown)
		}
	}()
	err = next(c)
	panicked = false
	return err
}

// endAfterErrorHandler ends the exchange when Echo's error handler writes its status.
func endAfterErrorHandler(c *echo.Context, x *httpfront.Exchange) {
	response, err := echo.UnwrapResponse(c.Response())
	if err != nil {
		x.End(httpfront.StatusUnknown)
		return
	}
	response.Before(func() { x.End(response.Status) })
	x.MayNotEnd()
}

type contextKey struct{}

// Context returns the Echo context of a request that was passed to a function in [httpfront.Config], such
// as Request or Denied. For any other request, it returns nil.
func Context(r *http.Request) *echo.Context {
	c, _ := r.Context().Value(contextKey{}).(*echo.Context)
	return c
}

// Spent reports that the total cost of a request is n, like [httpfront.Spent].
func Spent(c *echo.Context, n int64) { httpfront.Spent(c.Request(), n) }
