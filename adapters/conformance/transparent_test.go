package conformance

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/gofiber/fiber/v3"
	"github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/adapters/echo5limit"
	"github.com/ringlimit/ringlimit/adapters/echolimit"
	"github.com/ringlimit/ringlimit/adapters/fiberlimit"
	"github.com/ringlimit/ringlimit/adapters/ginlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limiter"
)

const (
	page      = "<html>a page</html>"
	switching = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\nhello"
)

// A site serves the paths of siteRequests with a framework's own methods. It returns the function that stops it.
type site func(listener net.Listener, file string, limits []httpfront.Config) (stop func())

type siteRequest struct {
	method, path string
	header       http.Header
	status       int
}

func siteRequests() []siteRequest {
	return []siteRequest{
		{"GET", "/nothing", nil, 200},
		{"GET", "/204", nil, 204},
		{"GET", "/304", nil, 304},
		{"GET", "/redirect", nil, 302},
		{"GET", "/untyped", nil, 200},
		{"HEAD", "/untyped", nil, 200},
		{"GET", "/json", nil, 200},
		{"GET", "/file", nil, 200},
		{"HEAD", "/file", nil, 200},
		{"GET", "/file", http.Header{"Range": {"bytes=1-3"}}, 206},
		{"GET", "/stream", nil, 200},
		{"GET", "/upgrade", http.Header{"Connection": {"Upgrade"}, "Upgrade": {"chat"}}, 101},
	}
}

func TestLawTheMiddlewareChangesNothingButTheLimit(t *testing.T) {
	file := filepath.Join(t.TempDir(), "page.html")
	if err := os.WriteFile(file, bytes.Repeat([]byte(page), 10_000), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, serve := range map[string]site{"net/http": httpSite, "gin": ginSite, "echo": echoSite, "echo5": echo5Site} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) { expectSameResponses(t, serve, file, time.Minute) })
		})
	}
	t.Run("fiber", func(t *testing.T) { // fasthttp has goroutines that never end, so it cannot run in virtual time
		expectSameResponses(t, fiberSite, file, 0)
	})
}

// expectSameResponses compares a site with and without limits. The client pauses after each part of a body.
func expectSameResponses(t *testing.T, serve site, file string, pause time.Duration) {
	rl, err := limiter.Open(t.Context(), limiter.By(func(*http.Request) string { return "alice" }))
	if err != nil {
		t.Fatal(err)
	}
	defer rl.Close()
	calls := rl.Policy("calls", 1000, time.Hour).Config()
	refunded := rl.Policy("refunded", 1000, time.Hour, limiter.RefundIf(httpfront.ServerError)).Config()
	slots := rl.Policy("slots", 1000, limiter.AtOnce).Config()
	tokens := rl.Policy("tokens", 1000, time.Hour, limiter.Estimate(1)).Config()

	visit := func(limits ...httpfront.Config) (responses []string) {
		listener := bufconn.Listen(1 << 12) // much less than the file, so the handler has to wait for the client
		stop := serve(listener, file, limits)
		defer stop()
		for _, request := range siteRequests() {
			responses = append(responses, request.describeResponse(t, listener, pause, len(limits) > 0))
		}
		return responses
	}
	want := visit()
	for name, limits := range map[string][]httpfront.Config{
		"no hold": {calls}, "RefundIf": {refunded}, "a slot": {slots}, "an estimate": {tokens}, "all": {calls, slots, refunded, tokens},
	} {
		for i, got := range visit(limits...) {
			expect(t, name, got, want[i])
		}
	}
}

// describeResponse returns everything that the client gets, except for the date and the rate limit headers.
func (q siteRequest) describeResponse(t *testing.T, listener *bufconn.Listener, pause time.Duration, isLimited bool) string {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
	transport := &http.Transport{DialContext: dial}
	defer transport.CloseIdleConnections()
	r, _ := http.NewRequestWithContext(t.Context(), q.method, "http://site"+q.path, http.NoBody)
	if q.header != nil {
		r.Header = q.header
	}
	got, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatalf("%s %s: %v", q.method, q.path, err)
	}
	defer got.Body.Close()
	expect(t, "the status of "+q.path, got.StatusCode, q.status)
	if q.status != http.StatusSwitchingProtocols { // that handler writes its own headers
		expect(t, q.path+" has RateLimit", got.Header.Get("RateLimit") != "", isLimited)
	}

	body := sha256.New()
	for err == nil {
		time.Sleep(pause)
		_, err = io.CopyN(body, got.Body, 1<<16)
	}
	expect(t, "the end of "+q.path, err, io.EOF)
	expect(t, q.path+" has a trailer", got.Trailer.Get("Checksum") != "", q.path == "/stream")
	got.Header.Del("Date")
	header := response{header: got.Header}.withoutLimitHeaders().header
	return fmt.Sprintf("%s %s: %v %v %x %v", q.method, q.path, header, got.TransferEncoding, body.Sum(nil), got.Trailer)
}

func serveHTTP1(listener net.Listener, h http.Handler) (stop func()) {
	server := &http.Server{Handler: h}
	go server.Serve(listener)
	return func() { server.Shutdown(context.Background()) }
}

// writeDirectly serves the paths for which a handler uses its framework's writer.
func writeDirectly(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/untyped":
		io.WriteString(w, page)
	case "/stream":
		w.Header().Set("Trailer", "Checksum")
		io.WriteString(w, "one")
		w.(http.Flusher).Flush()
		io.WriteString(w, "two")
		w.Header().Set("Checksum", "42")
	case "/upgrade":
		conn, _, err := w.(http.Hijacker).Hijack()
		if err == nil {
			io.WriteString(conn, switching)
			conn.Close()
		}
	}
}

func httpSite(listener net.Listener, file string, limits []httpfront.Config) func() {
	mux := http.NewServeMux()
	mux.HandleFunc("/", writeDirectly)
	mux.HandleFunc("/204", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(204) })
	mux.HandleFunc("/304", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(304) })
	mux.Handle("/redirect", http.RedirectHandler("/json", http.StatusFound))
	mux.HandleFunc("/json", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, "1")
	})
	mux.HandleFunc("/file", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) })
	var h http.Handler = mux
	for _, cfg := range limits {
		h = httpfront.Middleware(cfg)(h)
	}
	return serveHTTP1(listener, h)
}

func ginSite(listener net.Listener, file string, limits []httpfront.Config) func() {
	r := gin.New()
	for _, cfg := range limits {
		r.Use(ginlimit.Middleware(cfg))
	}
	r.Any("/:other", gin.WrapF(writeDirectly))
	r.Any("/204", func(c *gin.Context) { c.Status(204) })
	r.Any("/304", func(c *gin.Context) { c.AbortWithStatus(304) })
	r.Any("/redirect", func(c *gin.Context) { c.Redirect(302, "/json") })
	r.Any("/json", func(c *gin.Context) { c.JSON(200, 1) })
	r.Any("/file", func(c *gin.Context) { c.File(file) })
	return serveHTTP1(listener, r)
}

func echoSite(listener net.Listener, file string, limits []httpfront.Config) func() {
	e := echo.New()
	for _, cfg := range limits {
		e.Use(echolimit.Middleware(cfg))
	}
	e.Any("/:other", echo.WrapHandler(http.HandlerFunc(writeDirectly)))
	e.Any("/204", func(c echo.Context) error { return c.NoContent(204) })
	e.Any("/304", func(c echo.Context) error { return c.NoContent(304) })
	e.Any("/redirect", func(c echo.Context) error { return c.Redirect(302, "/json") })
	e.Any("/json", func(c echo.Context) error { return c.JSON(200, 1) })
	e.Any("/file", func(c echo.Context) error { return c.File(file) })
	return serveHTTP1(listener, e)
}

func echo5Site(listener net.Listener, file string, limits []httpfront.Config) func() {
	e := echo5.New()
	for _, cfg := range limits {
		e.Use(echo5limit.Middleware(cfg))
	}
	e.Any("/:other", echo5.WrapHandler(http.HandlerFunc(writeDirectly)))
	e.Any("/204", func(c *echo5.Context) error { return c.NoContent(204) })
	e.Any("/304", func(c *echo5.Context) error { return c.NoContent(304) })
	e.Any("/redirect", func(c *echo5.Context) error { return c.Redirect(302, "/json") })
	e.Any("/json", func(c *echo5.Context) error { return c.JSON(200, 1) })
	e.Any("/file", func(c *echo5.Context) error { return c.FileFS(filepath.Base(file), os.DirFS(filepath.Dir(file))) })
	return serveHTTP1(listener, e)
}

func fiberSite(listener net.Listener, file string, limits []httpfront.Config) func() {
	app := fiber.New()
	for _, cfg := range limits {
		app.Use(fiberlimit.Middleware(cfg))
	}
	app.All("/nothing", func(fiber.Ctx) error { return nil })
	app.All("/204", func(c fiber.Ctx) error { return c.SendStatus(204) })
	app.All("/304", func(c fiber.Ctx) error { return c.SendStatus(304) })
	app.All("/redirect", func(c fiber.Ctx) error { return c.Redirect().Status(302).To("/json") })
	app.All("/untyped", func(c fiber.Ctx) error { return c.SendString(page) })
	app.All("/json", func(c fiber.Ctx) error { return c.JSON(1) })
	app.All("/file", func(c fiber.Ctx) error { return c.SendFile(file, fiber.SendFile{ByteRange: true}) })
	app.All("/stream", func(c fiber.Ctx) error {
		c.Response().Header.SetTrailer("Checksum")
		c.Set("Checksum", "42")
		return c.SendStreamWriter(func(w *bufio.Writer) {
			w.WriteString("one")
			w.Flush()
			w.WriteString("two")
		})
	})
	app.All("/upgrade", func(c fiber.Ctx) error {
		c.Set("Connection", "Upgrade")
		c.Set("Upgrade", "chat")
		c.RequestCtx().Hijack(func(conn net.Conn) { io.WriteString(conn, "hello") })
		c.Status(http.StatusSwitchingProtocols)
		return nil
	})
	stopped := make(chan error)
	go func() { stopped <- app.Listener(listener, fiber.ListenConfig{DisableStartupMessage: true}) }()
	return func() {
		listener.Close()
		<-stopped
	}
}
