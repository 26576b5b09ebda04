package conformance

import (
	"bytes"
	"context"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/gofiber/fiber/v3"
	"github.com/labstack/echo/v4"

	"github.com/ringlimit/ringlimit/adapters/echolimit"
	"github.com/ringlimit/ringlimit/adapters/fiberlimit"
	"github.com/ringlimit/ringlimit/adapters/ginlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func TestByPath(t *testing.T) {
	bothWays(t, func(t *testing.T, w way) {
		rl := w.limiter(t)
		g := gin.New()
		g.POST("/users/:id", ginlimit.Limit(rl, "gin", 1, time.Hour, ginlimit.ByPath("id")), func(*gin.Context) {})
		e := echo.New()
		e.POST("/users/:id", func(echo.Context) error { return nil }, echolimit.Limit(rl, "echo", 1, time.Hour, echolimit.ByPath("id")))
		urls := map[string]string{"gin": listen(t, g), "echo": listen(t, e)}
		for name, cfg := range map[string]fiber.Config{"fiber": {}, "unescaping": {UnescapePath: true}} {
			app := fiber.New(cfg)
			app.Post("/users/:id", fiberlimit.Limit(rl, name, 1, time.Hour, fiberlimit.ByPath("id")), func(fiber.Ctx) error { return nil })
			urls[name] = listenFiber(t, app)
		}
		for name, url := range urls {
			var got []int
			for _, id := range []string{"a@b", "c@d", "a@b", "%61@b", "a%40b", "a%2540b"} {
				got = append(got, post(t, url+"/users/"+id).status)
			}
			expect(t, name, got, []int{200, 200, 429, 429, 429, 200})
		}
	})
}

// A login is often counted by the user name in its form, which the handler needs too.
func TestTheHandlerGetsAFormThatTheKeyCameFrom(t *testing.T) {
	rl := limiter.New(ringlimittest.New(nil))
	for _, option := range []limiter.Option{
		limiter.By(func(r *http.Request) string { return r.PostFormValue("user") }),
		limiter.By(func(r *http.Request) string {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			return string(body)
		}),
	} {
		g := gin.New()
		g.POST("/", ginlimit.Limit(rl, "logins", 1, limiter.AtOnce, option), func(c *gin.Context) { c.String(200, "%s", c.PostForm("user")) })
		e := echo.New()
		e.POST("/", func(c echo.Context) error { return c.String(200, c.FormValue("user")) }, echolimit.Limit(rl, "logins", 1, limiter.AtOnce, option))
		for name, h := range map[string]http.Handler{"gin": g, "echo": e} {
			r := httptest.NewRequest("POST", "/", strings.NewReader("user=ann"))
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			expect(t, name, w.Body, "ann")
		}
	}
}

// The server removes the temporary files of an upload only if its own request has the form.
func TestTheServerSeesAnUploadedForm(t *testing.T) {
	cfg := httpfront.Config{Checker: holding(), RefundIf: httpfront.ServerError}
	g := gin.New()
	g.POST("/", ginlimit.Middleware(cfg), func(c *gin.Context) { c.MultipartForm() })
	e := echo.New()
	e.POST("/", func(c echo.Context) error { _, err := c.MultipartForm(); return err }, echolimit.Middleware(cfg))
	for name, h := range map[string]http.Handler{"gin": g, "echo": e} {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		form.WriteField("user", "ann")
		form.Close()
		r := httptest.NewRequest("POST", "/", &body)
		r.Header.Set("Content-Type", form.FormDataContentType())
		h.ServeHTTP(httptest.NewRecorder(), r)
		expect(t, name+" has the form", r.MultipartForm != nil, true)
	}
}

func TestGinRefundsOnlyAKnownStatus(t *testing.T) {
	for name, test := range map[string]struct {
		handler gin.HandlerFunc
		want    string
	}{
		"only a status":              {func(c *gin.Context) { c.Status(200) }, "0 0 0"},
		"only a body":                {func(c *gin.Context) { c.Writer.WriteString("a") }, "0 0 0"},
		"nothing":                    {func(*gin.Context) {}, "0 0 0"},
		"an abort":                   {func(c *gin.Context) { c.Abort() }, "100 0 1"},
		"an error that nobody shows": {func(c *gin.Context) { c.Error(io.EOF) }, "100 0 1"},
	} {
		t.Run(name, func(t *testing.T) {
			l := holding()
			g := gin.New()
			g.POST("/", ginlimit.Middleware(httpfront.Config{Checker: l, RefundIf: isSuccess}), test.handler)
			post(t, listen(t, g))
			expectUsage(t, l, test.want)
		})
	}
}

func TestGinHandlersKeepTheirWriter(t *testing.T) {
	g := gin.New()
	g.Use(func(c *gin.Context) {
		before := c.Writer
		c.Next()
		expect(t, "an outer middleware has its writer again", c.Writer == before, true)
	}, ginlimit.Middleware(httpfront.Config{Checker: holding()}))
	g.POST("/", func(c *gin.Context) {
		controller := http.NewResponseController(c.Writer)
		expect(t, "SetWriteDeadline", controller.SetWriteDeadline(time.Time{}), nil)
		conn, _, err := controller.Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		io.WriteString(conn, "HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
	})
	returned := make(chan struct{})
	url := listen(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(returned)
		g.ServeHTTP(w, r)
	}))
	expect(t, "status", post(t, url).status, 202)
	<-returned
}

func TestEchoRefundsAfterAnOuterMiddlewareHasEndedTheContext(t *testing.T) {
	l := holding()
	e := echo.New()
	e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			ctx, cancel := context.WithCancel(c.Request().Context())
			defer cancel()
			c.SetRequest(c.Request().WithContext(ctx))
			return next(c)
		}
	}, echolimit.Middleware(httpfront.Config{Checker: l, RefundIf: httpfront.ServerError}))
	e.POST("/", func(c echo.Context) error {
		echolimit.Spent(c, 5)
		return echo.ErrBadGateway
	})
	expect(t, "status", post(t, listen(t, e)).status, 502)
	expectUsage(t, l, "5 0 0")
}

func TestRequestMayReturnTheFrameworksError(t *testing.T) {
	failing := func(err error) httpfront.Config {
		return httpfront.Config{Checker: holding(), Request: func(*http.Request, *limit.Request) error { return err }}
	}
	e := echo.New()
	e.Use(echolimit.Middleware(failing(echo.ErrTeapot)))
	expect(t, "echo", post(t, listen(t, e)).status, 418)
	app := fiber.New()
	app.Use(fiberlimit.Middleware(failing(fiber.ErrTeapot)))
	expect(t, "fiber", post(t, listenFiber(t, app)).status, 418)
	expect(t, "connect", post(t, serveConnect(t, succeed, failing(connectError(401)))+route).status, 401)
}
