// Package fiberlimit limits the requests to a Fiber application:
//
//	app.Use(fiberlimit.Limit(rl, "ip", 100, time.Minute))
//	app.Post("/sms", auth, fiberlimit.Limit(rl, "sms", 2, time.Hour, fiberlimit.By(userID)), send)
//
// The options of package limiter work too. To use a limit in other places as well, declare a [limiter.Policy], and
// pass its Config to [Middleware].
package fiberlimit

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/gofiber/fiber/v3"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
)

// Middleware is [httpfront.Middleware] for Fiber. It writes a denial itself, without Fiber's error handler.
// A *[fiber.Error] from cfg.Request does go to the error handler. The functions in cfg get a request without
// a body; use [Context] to read it.
//
// Rules see the path as Fiber's router does. Unless the application is case-sensitive, the fixed segments of
// the path are spelled as in the application's route, and all other segments are in lowercase.
//
// If a handler returns an error, RefundIf gets the status that the error handler then sets. A streamed
// response or a hijacked connection keeps its hold until it ends.
func Middleware(cfg httpfront.Config) fiber.Handler {
	if cfg.Request != nil {
		cfg.Request = withOwnStrings(cfg.Request)
	}
	if cfg.Denied != nil {
		cfg.Denied = withFiberStatus(cfg.Denied)
	}
	m := &middleware{limiter: httpfront.NewLimiter(cfg), costHeader: http.CanonicalHeaderKey(cfg.CostHeader)}
	return m.handle
}

type middleware struct {
	limiter    *httpfront.Limiter
	costHeader string
	routers    routers
}

func (m *middleware) handle(c fiber.Ctx) error {
	path := m.routers.of(c.App()).path(c.Method(), c.Path())
	r := requestOf(c, path)
	w := writerOf(c)
	checked := r.WithContext(context.WithValue(r.Context(), contextKey{}, c))
	for _, name := range c.Route().Params { // for limiter.ByPath
		checked.SetPathValue(name, decodedParam(c, name))
	}
	x := m.limiter.Begin(w, checked, path)
	limited := x.Request(r)
	if x.Err() != nil {
		return deny(w, x)
	}
	if limited != r {
		c.SetContext(limited.Context())
	}
	if x.Holds() && len(c.Request().Header.PeekAll(m.costHeader)) > 0 {
		deleteHeaders(&c.Request().Header, m.costHeader) // so that a handler cannot echo a cost from the client
	}
	w.copyLimitHeaders()
	return m.serve(c, w, x)
}

func deny(w *writer, x *httpfront.Exchange) error {
	if _, ok := errors.AsType[*fiber.Error](x.Err()); ok {
		return x.Err()
	}
	x.Deny(w)
	return nil
}

type deniedFunc = func(http.ResponseWriter, *http.Request, *limit.Verdict)

// withFiberStatus lets denied answer through the Fiber context. The default status would otherwise replace the
// status that it has set there.
func withFiberStatus(denied deniedFunc) deniedFunc {
	return func(w http.ResponseWriter, r *http.Request, v *limit.Verdict) {
		c := Context(r)
		c.Status(front.Status(v))
		denied(w, r, v)
		w.WriteHeader(c.Response().StatusCode())
	}
}

// serve runs the remaining handlers, and ends the exchange.
func (m *middleware) serve(c fiber.Ctx, w *writer, x *httpfront.Exchange) (err error) {
	earlierCost := w.valuesOf(m.costHeader)
	panicked := true
	defer func() {
		if timedOut(c) { // another goroutine may still use the response and its headers
			x.End(httpfront.StatusUnknown)
			return
		}
		if cost := w.valuesOf(m.costHeader); !slices.Equal(cost, earlierCost) { // only the handler reports a cost
			w.header[m.costHeader] = cost
		}
		w.header["Content-Type"] = w.valuesOf("Content-Type") // it reveals an RPC, which can fail with status 200
		x.Returned()
		w.copyLimitHeaders()
		if panicked {
			x.End(httpfront.StatusUnknown)
			return
		}
		end(c.RequestCtx(), x, err)
	}()
	err = c.Next()
	panicked = false
	return err
}

func timedOut(c fiber.Ctx) bool {
	return c.IsAbandoned() || c.RequestCtx().LastTimeoutErrorResponse() != nil
}

type contextKey struct{}

// Context returns the Fiber context of a request that was passed to a function in [httpfront.Config], such
// as Request or Denied. For any other request, it returns nil.
func Context(r *http.Request) fiber.Ctx {
	c, _ := r.Context().Value(contextKey{}).(fiber.Ctx)
	return c
}

// Spent reports that the total cost of a request is n, like [httpfront.Spent]. ctx is the handler's
// [fiber.Ctx], or the result of its Context method. Only the latter is valid in a stream writer, which may
// run after the handler has returned.
func Spent(ctx context.Context, n int64) {
	if c, ok := ctx.(fiber.Ctx); ok {
		ctx = c.Context()
	}
	httpfront.Spent(new(http.Request).WithContext(ctx), n)
}
