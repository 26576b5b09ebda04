// Package ginlimit limits the requests to a Gin application:
//
//	r.Use(ginlimit.Limit(rl, "ip", 100, time.Minute))
//	r.POST("/sms", auth, ginlimit.Limit(rl, "sms", 2, time.Hour, ginlimit.By(userID)), send)
//
// The options of package limiter work too. To use a limit in other places as well, declare a [limiter.Policy], and
// pass its Config to [Middleware].
package ginlimit

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
)

// Middleware is [httpfront.Middleware] for Gin. It aborts a denied request.
//
// If a handler reports an error with [gin.Context.Error] and writes nothing, RefundIf gets the status that
// an outer middleware then writes.
func Middleware(cfg httpfront.Config) gin.HandlerFunc {
	if cfg.Denied != nil {
		cfg.Denied = withGinStatus(cfg.Denied)
	}
	l := httpfront.NewLimiter(cfg)
	return func(c *gin.Context) {
		r := c.Request
		c.Request = r.WithContext(context.WithValue(r.Context(), contextKey{}, c))
		for _, param := range c.Params { // for limiter.ByPath
			c.Request.SetPathValue(param.Key, param.Value)
		}
		x := l.Begin(c.Writer, c.Request, r.URL.EscapedPath())
		c.Request = x.Request(r)
		if x.Err() != nil {
			c.Abort()
			x.Deny(c.Writer)
			c.Writer.WriteHeaderNow() // so that no outer middleware answers too
			return
		}
		serve(c, x)
	}
}

type deniedFunc = func(http.ResponseWriter, *http.Request, *limit.Verdict)

// withGinStatus lets denied answer through the Gin context. Gin only records a status until there is a body, so
// the default status would replace that of a redirect.
func withGinStatus(denied deniedFunc) deniedFunc {
	return func(w http.ResponseWriter, r *http.Request, v *limit.Verdict) {
		c := Context(r)
		c.Status(front.Status(v))
		denied(w, r, v)
		w.WriteHeader(c.Writer.Status())
	}
}

// serve runs the remaining handlers, and ends the exchange.
func serve(c *gin.Context, x *httpfront.Exchange) {
	w := &writer{ResponseWriter: c.Writer, exchange: x}
	c.Writer = w
	panicked := true
	defer func() {
		x.Returned()
		switch {
		case panicked:
			x.End(httpfront.StatusUnknown)
		case len(c.Errors) == 0 && !c.IsAborted() && !w.hijacked && w.chosenStatus() == httpfront.StatusUnknown:
			x.End(x.UnwrittenStatus("github.com/gin-gonic/gin.", "github.com/ringlimit/ringlimit/adapters/ginlimit."))
		case len(c.Errors) == 0 || w.Written():
			x.End(w.chosenStatus())
		case x.NeedsStatus():
			w.endsExchange = true
			x.MayNotEnd()
			return
		default:
			x.End(httpfront.StatusUnknown)
		}
		if c.Writer == gin.ResponseWriter(w) {
			c.Writer = w.ResponseWriter
		}
	}()
	c.Next()
	panicked = false
}

type contextKey struct{}

// Context returns the Gin context of a request that was passed to a function in [httpfront.Config], such
// as Request or Denied. For any other request, it returns nil.
func Context(r *http.Request) *gin.Context {
	c, _ := r.Context().Value(contextKey{}).(*gin.Context)
	return c
}

// Spent reports that the total cost of a request is n, like [httpfront.Spent].
func Spent(c *gin.Context, n int64) { httpfront.Spent(c.Request, n) }
