// Package echolimit limits the requests to an Echo application:
//
//	e.Use(echolimit.Limit(rl, "ip", 100, time.Minute))
//	e.POST("/sms", send, auth, echolimit.Limit(rl, "sms", 2, time.Hour, echolimit.By(userID)))
//
// The options of package limiter work too. To use a limit in other places as well, declare a [limiter.Policy], and
// pass its Config to [Middleware].
package echolimit

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// Middleware is [httpfront.Middleware] for Echo. It writes a denial itself, without Echo's error handler.
// An *[echo.HTTPError] from cfg.Request does go to the error handler.
//
// If a handler returns an error, RefundIf gets the status that the error handler then writes.
func Middleware(cfg httpfront.Config) echo.MiddlewareFunc {
	l := httpfront.NewLimiter(cfg)
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			r := c.Request()
			c.SetRequest(r.WithContext(context.WithValue(r.Context(), contextKey{}, c)))
			for _, name := range c.ParamNames() { // for limiter.ByPath
				c.Request().SetPathValue(name, c.Param(name))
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

func deny(c echo.Context, x *httpfront.Exchange) error {
	if _, ok := errors.AsType[*echo.HTTPError](x.Err()); ok {
		return x.Err()
	}
	x.Deny(denialWriter{c.Response()})
	return nil
}

// denialWriter drops the default status if cfg.Denied has answered through the Echo context. Echo would log a
// warning for each such response.
type denialWriter struct{ *echo.Response }

func (w denialWriter) WriteHeader(status int) {
	if !w.Committed {
		w.Response.WriteHeader(status)
	}
}

// serve runs the handler, and ends the exchange.
func serve(c echo.Context, x *httpfront.Exchange, next echo.HandlerFunc) (err error) {
	response := c.Response()
	response.Before(x.RestoreHeaders)
	panicked := true
	defer func() {
		x.Returned()
		switch {
		case !panicked && response.Committed:
			x.End(response.Status)
		case err != nil && x.NeedsStatus():
			response.Before(func() { x.End(response.Status) })
			x.MayNotEnd()
		case !panicked && err == nil && c.Request().Header.Get("Upgrade") == "": // Echo does not record a hijack
			x.End(x.UnwrittenStatus("github.com/labstack/echo/", "github.com/ringlimit/ringlimit/adapters/echolimit."))
		default:
			x.End(httpfront.StatusUnknown)
		}
	}()
	err = next(c)
	panicked = false
	return err
}

type contextKey struct{}

// Context returns the Echo context of a request that was passed to a function in [httpfront.Config], such
// as Request or Denied. For any other request, it returns nil.
func Context(r *http.Request) echo.Context {
	c, _ := r.Context().Value(contextKey{}).(echo.Context)
	return c
}

// Spent reports that the total cost of a request is n, like [httpfront.Spent].
func Spent(c echo.Context, n int64) { httpfront.Spent(c.Request(), n) }
