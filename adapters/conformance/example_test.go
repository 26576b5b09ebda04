package conformance

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/gin-gonic/gin"
	"github.com/gofiber/fiber/v3"
	"github.com/labstack/echo/v4"

	"github.com/ringlimit/ringlimit/adapters/connectlimit"
	"github.com/ringlimit/ringlimit/adapters/echolimit"
	"github.com/ringlimit/ringlimit/adapters/fiberlimit"
	"github.com/ringlimit/ringlimit/adapters/ginlimit"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// docs/reference/go-frameworks.md quotes these examples.

func isProbe(r *http.Request) bool { return r.URL.Path == "/healthz" || r.URL.Path == "/readyz" }

// printStatuses prints the statuses of three requests by one user, and of one request by another.
func printStatuses(path string, status func(*http.Request) int) {
	var statuses []int
	for _, user := range []string{"ann", "ann", "ann", "bob"} {
		r := httptest.NewRequest("POST", path, strings.NewReader(`"`+user+`"`))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("X-User", user)
		statuses = append(statuses, status(r))
	}
	fmt.Println(statuses)
}

func statusFrom(h http.Handler) func(*http.Request) int {
	return func(r *http.Request) int {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w.Code
	}
}

func Example_gin() {
	rl := limiter.New(ringlimittest.New(nil))
	auth := func(c *gin.Context) { c.Set("user", c.GetHeader("X-User")) }
	send := func(c *gin.Context) { c.String(http.StatusOK, "sent") }
	r := gin.New()

	byUser := ginlimit.By(func(c *gin.Context) string { return c.GetString("user") })
	r.Use(ginlimit.Limit(rl, "ip", 100, time.Minute, limiter.Skip(isProbe)))
	r.POST("/sms", auth, ginlimit.Limit(rl, "sms", 2, time.Hour, byUser), send)

	printStatuses("/sms", statusFrom(r))
	// Output: [200 200 429 200]
}

func Example_echo() {
	rl := limiter.New(ringlimittest.New(nil))
	auth := func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			c.Set("user", c.Request().Header.Get("X-User"))
			return next(c)
		}
	}
	send := func(c echo.Context) error { return c.String(http.StatusOK, "sent") }
	e := echo.New()

	byUser := echolimit.By(func(c echo.Context) string { return c.Get("user").(string) })
	e.Use(echolimit.Limit(rl, "ip", 100, time.Minute, limiter.Skip(isProbe)))
	e.POST("/sms", send, auth, echolimit.Limit(rl, "sms", 2, time.Hour, byUser))

	printStatuses("/sms", statusFrom(e))
	// Output: [200 200 429 200]
}

func Example_fiber() {
	rl := limiter.New(ringlimittest.New(nil))
	auth := func(c fiber.Ctx) error {
		c.Locals("user", c.Get("X-User"))
		return c.Next()
	}
	send := func(c fiber.Ctx) error { return c.SendString("sent") }
	app := fiber.New()

	byUser := fiberlimit.By(func(c fiber.Ctx) string { return fiber.Locals[string](c, "user") })
	app.Use(fiberlimit.Limit(rl, "ip", 100, time.Minute, limiter.Skip(isProbe)))
	app.Post("/sms", auth, fiberlimit.Limit(rl, "sms", 2, time.Hour, byUser), send)

	printStatuses("/sms", func(r *http.Request) int {
		response, err := app.Test(r, fiber.TestConfig{})
		if err != nil {
			panic(err)
		}
		return response.StatusCode
	})
	// Output: [200 200 429 200]
}

func Example_connect() {
	type userKey struct{}
	rl := limiter.New(ringlimittest.New(nil))
	userOf := func(ctx context.Context) string { return ctx.Value(userKey{}).(string) }
	auth := connect.UnaryInterceptorFunc(func(next connect.UnaryFunc) connect.UnaryFunc {
		return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
			return next(context.WithValue(ctx, userKey{}, r.Header().Get("X-User")), r)
		}
	})

	byUser := connectlimit.By(func(ctx context.Context, _ connectlimit.Call) string { return userOf(ctx) })
	limits := connect.WithInterceptors(
		connectlimit.Limit(rl, "ip", 100, time.Minute),
		auth,
		connectlimit.Limit(rl, "sms", 2, time.Hour, byUser),
	)

	printStatuses(route, statusFrom(connect.NewUnaryHandler(route, echoUnary, limits)))
	// Output: [200 200 429 200]
}
