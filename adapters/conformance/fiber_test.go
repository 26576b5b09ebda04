package conformance

import (
	"bufio"
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/timeout"
	"github.com/valyala/fasthttp"

	"github.com/ringlimit/ringlimit/adapters/fiberlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// recorder keeps the requests that it checks.
type recorder struct {
	*ringlimittest.Limiter
	requests []limit.Request
}

func (r *recorder) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	r.requests = append(r.requests, req)
	return r.Limiter.Check(ctx, req)
}

// handleInFiber passes a request to an application without a server.
func handleInFiber(app *fiber.App, request *fasthttp.RequestCtx, path, user string) {
	request.Request.Reset()
	request.Request.Header.SetMethod(http.MethodPost)
	request.Request.SetRequestURI(path)
	request.Request.Header.Set("X-Api-Key", user)
	app.Handler()(request)
}

func TestFiberPaths(t *testing.T) {
	for _, test := range []struct {
		cfg        fiber.Config
		path, want string
	}{
		{fiber.Config{}, "/A", "/a"},
		{fiber.Config{}, "/%41//", "/a"},
		{fiber.Config{}, "/", "/"},
		{fiber.Config{}, "/users/ANN/SENDSMS", "/Users/ann/sendSMS"},
		{fiber.Config{}, "/USERS/Ann", "/Users/ann"},
		{fiber.Config{}, "/Users/List", "/users/list"},
		{fiber.Config{}, "/files/A/B", "/Files/a/b"},
		{fiber.Config{}, "/jobs:runnow", "/jobs:runNow"},
		{fiber.Config{CaseSensitive: true}, "/A/", "/A"},
		{fiber.Config{StrictRouting: true}, "/A/", "/a/"},
		{fiber.Config{UnescapePath: true}, "/A%2F", "/a"},
		{fiber.Config{UnescapePath: true}, "/a%3Fb%2541", "/a%3Fb%2541"},
	} {
		checker := &recorder{Limiter: ringlimittest.New(nil)}
		app := fiber.New(test.cfg)
		app.Use(fiberlimit.Middleware(httpfront.Config{Checker: checker}))
		for _, pattern := range []string{"/a", "/Users/:userID", "/Users/:userID/sendSMS", "/users/list", "/Files/*", `/jobs\:runNow`} {
			app.Post(pattern, func(fiber.Ctx) error { return nil })
		}
		request := new(fasthttp.RequestCtx)
		handleInFiber(app, request, test.path, "k")
		if test.path == "/%41//" && request.Response.StatusCode() == http.StatusNotFound {
			test.want = "/%41" // Fiber 3.5 does not decode letters, so this path does not lead to /a
		}
		expect(t, test.path, checker.requests[0].Route, "POST "+test.want)
	}
}

func TestFiberReusesNothingThatTheCheckerKeeps(t *testing.T) {
	fromFiber := func(r *http.Request, q *limit.Request) error {
		user := fiberlimit.Context(r).Get("X-Api-Key")
		q.Key, q.Attributes = user, map[string]string{"user": user}
		return nil
	}
	checker := &recorder{Limiter: ringlimittest.New(nil)}
	app := fiber.New(fiber.Config{CaseSensitive: true, StrictRouting: true})
	app.Use(fiberlimit.Middleware(httpfront.Config{Checker: checker}), fiberlimit.Middleware(httpfront.Config{Checker: checker, Request: fromFiber}))
	request := new(fasthttp.RequestCtx)
	handleInFiber(app, request, "/a", "ann")
	handleInFiber(app, request, "/b", "bob")
	first, second := checker.requests[0], checker.requests[1]
	expect(t, "the first request", []string{first.Route, first.Key, second.Key, second.Attributes["user"]}, "[POST /a ann ann ann]")
}

func TestAFiberStreamKeepsItsHold(t *testing.T) {
	l := holding()
	app := fiber.New()
	finish := make(chan struct{})
	app.Get("/", fiberlimit.Middleware(httpfront.Config{Checker: l}), func(c fiber.Ctx) error {
		ctx := c.Context()
		return c.SendStreamWriter(func(w *bufio.Writer) {
			w.WriteString("the first event\n")
			w.Flush()
			<-finish
			fiberlimit.Spent(ctx, 42)
		})
	})
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, listenFiber(t, app), nil)
	r.Header.Set("X-Api-Key", "k")
	stream, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	expect(t, "during the stream", usage(l), "100 1 1")
	close(finish)
	expectUsage(t, l, "42 0 1")
}

func TestAFiberTimeoutEndsTheHold(t *testing.T) {
	l := holding()
	app := fiber.New()
	finish := make(chan struct{})
	defer close(finish)
	slow := timeout.New(func(fiber.Ctx) error { <-finish; return nil }, timeout.Config{Timeout: time.Millisecond})
	app.Post("/", fiberlimit.Middleware(httpfront.Config{Checker: l, RefundIf: isSuccess}), slow)
	post(t, listenFiber(t, app))
	expectUsage(t, l, "100 0 1")
}

func TestFiberWithoutAServerEndsTheHoldAtOnce(t *testing.T) {
	l := holding()
	app := fiber.New()
	app.Post("/", fiberlimit.Middleware(httpfront.Config{Checker: l, RefundIf: isSuccess}), func(fiber.Ctx) error { return fiber.ErrUnauthorized })
	handleInFiber(app, new(fasthttp.RequestCtx), "/", "k")
	expect(t, "usage", usage(l), "100 0 1")
}
