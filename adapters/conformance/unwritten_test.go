package conformance

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/gofiber/fiber/v3"
	"github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/ringlimit/ringlimit/adapters/echo5limit"
	"github.com/ringlimit/ringlimit/adapters/echolimit"
	"github.com/ringlimit/ringlimit/adapters/fiberlimit"
	"github.com/ringlimit/ringlimit/adapters/ginlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func loginLimit() httpfront.Config {
	return limiter.New(ringlimittest.New(nil)).Policy("login", 2, time.Hour, limiter.RefundIf(isSuccess)).Config()
}

func setCookie(w http.ResponseWriter, _ *http.Request) {
	http.SetCookie(w, &http.Cookie{Name: "session", Value: "1"})
}

// loginServers returns applications whose login only sets a cookie. If it fails, an outer middleware then answers 401.
func loginServers(t *testing.T, fails bool) map[string]string {
	mux := http.NewServeMux()
	mux.Handle(route, httpfront.Middleware(loginLimit())(http.HandlerFunc(setCookie)))
	var plain http.Handler = mux
	g := gin.New()
	g.Use(gin.Recovery())
	e := echo.New()
	e5 := echo5.New()
	app := fiber.New()
	if fails {
		plain = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mux.ServeHTTP(w, r)
			if w.Header().Get("Set-Cookie") != "" {
				w.WriteHeader(http.StatusUnauthorized)
			}
		})
		g.Use(func(c *gin.Context) {
			c.Next()
			if !c.Writer.Written() {
				c.Status(http.StatusUnauthorized)
			}
		})
		e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
			return func(c echo.Context) error {
				next(c)
				return echo.ErrUnauthorized
			}
		})
		e5.Use(func(next echo5.HandlerFunc) echo5.HandlerFunc {
			return func(c *echo5.Context) error {
				next(c)
				return echo5.ErrUnauthorized
			}
		})
		app.Use(func(c fiber.Ctx) error {
			c.Next()
			if c.Response().StatusCode() == http.StatusOK {
				c.Status(http.StatusUnauthorized)
			}
			return nil
		})
	}
	g.POST(route, ginlimit.Middleware(loginLimit()), gin.WrapF(setCookie))
	e.POST(route, echo.WrapHandler(http.HandlerFunc(setCookie)), echolimit.Middleware(loginLimit()))
	e5.POST(route, echo5.WrapHandler(http.HandlerFunc(setCookie)), echo5limit.Middleware(loginLimit()))
	app.Post(route, fiberlimit.Middleware(loginLimit()), func(c fiber.Ctx) error {
		c.Cookie(&fiber.Cookie{Name: "session", Value: "1"})
		return nil
	})
	return map[string]string{"net/http": listen(t, plain), "gin": listen(t, g), "echo": listen(t, e), "echo5": listen(t, e5), "fiber": listenFiber(t, app)}
}

func TestALoginThatOnlySetsACookie(t *testing.T) {
	for fails, want := range map[bool][]int{false: {200, 200, 200, 200}, true: {401, 401, 429, 429}} {
		for name, url := range loginServers(t, fails) {
			var got []int
			for range want {
				got = append(got, post(t, url+route).status)
			}
			expect(t, name, got, want)
		}
	}
}

func TestALoginThatOnlySetsACookieInAHandlerTest(t *testing.T) {
	h := httpfront.Middleware(loginLimit())(http.HandlerFunc(setCookie))
	for range 4 {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, route, nil))
		expect(t, "status", w.Code, http.StatusOK)
	}
}

func TestAWrappedMiddlewareKeepsAFailedLoginCounted(t *testing.T) {
	e := echo.New()
	e.POST(route, func(c echo.Context) error {
		setCookie(c.Response(), c.Request())
		return echo.ErrUnauthorized
	}, echo.WrapMiddleware(httpfront.Middleware(loginLimit())))
	url := listen(t, e)
	for _, want := range []int{401, 401, 429} {
		expect(t, "status", post(t, url+route).status, want)
	}
}
