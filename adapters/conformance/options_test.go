package conformance

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/gofiber/fiber/v3"
	"github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/ringlimit/ringlimit/adapters/connectlimit"
	"github.com/ringlimit/ringlimit/adapters/echo5limit"
	"github.com/ringlimit/ringlimit/adapters/echolimit"
	"github.com/ringlimit/ringlimit/adapters/fiberlimit"
	"github.com/ringlimit/ringlimit/adapters/ginlimit"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func TestEachOptionHasItsEffect(t *testing.T) {
	costOf := func(n int64) limiter.Option { return limiter.Cost(func(*http.Request) int64 { return n }) }
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		for name, test := range map[string]struct {
			option limiter.Option
			want   int // how many of six requests pass a limit of 4; two clients take turns
		}{
			"By":             {f.by("X-Forwarded-For"), 6},
			"ByHeader":       {limiter.ByHeader("X-Forwarded-For"), 6},
			"TrustedProxies": {limiter.TrustedProxies("127.0.0.1"), 6},
			"Skip":           {f.skip("X-Forwarded-For"), 6},
			"Cost":           {costOf(2), 2},
			"Free":           {costOf(limiter.Free), 6},
			"Number":         {limiter.Number(func(*http.Request) (int64, bool) { return 3, true }), 3},
			"Shadow":         {limiter.Shadow(), 6},
			"Estimate":       {limiter.Estimate(2), 2},
			"RefundIf":       {limiter.RefundIf(isSuccess), 6},
			"Algorithm":      {limiter.Algorithm(limit.LeakyBucket), 6},
			"Burst":          {limiter.Burst(5), 5},
		} {
			if name == "Algorithm" && w.separate {
				continue // each request would wait 15 minutes of real time; package limiter tests this in virtual time
			}
			rl := w.limiter(t, limiter.Algorithm(limit.TokenBucket), limiter.TrustedProxies("none"))
			url := f.serve(t, succeed, rl.Policy("calls", 4, time.Hour, test.option).Config())
			passed := 0
			for i := range 6 {
				if post(t, url+route, "X-Forwarded-For", fmt.Sprint("198.51.100.", i%2)).status == http.StatusOK {
					passed++
				}
			}
			expect(t, name, passed, test.want)
		}
	})
}

func TestKeyFunctionsGetTheAddressFromTheNamedHeader(t *testing.T) {
	byIP := limiter.ByIP(func(_ *http.Request, ip netip.Addr) string { return "calls of " + ip.String() })
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		rl := w.limiter(t, limiter.TrustedProxies("private"), limiter.ClientIPHeader("CF-Connecting-IP"))
		url := f.serve(t, succeed, rl.Policy("calls", 1, time.Hour, byIP).Config())
		allows := func(ip string) bool { return post(t, url+route, "CF-Connecting-IP", ip).status == http.StatusOK }
		expect(t, "a visitor", allows("2001:db8::1"), true)
		expect(t, "the same network", allows("2001:db8::2"), false)
		expect(t, "a stranger", allows("198.51.100.7"), true)
	})
}

func TestByPathOfPackageLimiter(t *testing.T) {
	bothWays(t, func(t *testing.T, w way) {
		newLimiter := func() *limiter.Limiter { return w.limiter(t) }
		byID := limiter.ByPath("id")
		g := gin.New()
		g.POST("/users/:id", ginlimit.Limit(newLimiter(), "a", 1, time.Hour, byID))
		e := echo.New()
		e.POST("/users/:id", func(echo.Context) error { return nil }, echolimit.Limit(newLimiter(), "a", 1, time.Hour, byID))
		e5 := echo5.New()
		e5.POST("/users/:id", func(*echo5.Context) error { return nil }, echo5limit.Limit(newLimiter(), "a", 1, time.Hour, byID))
		app := fiber.New()
		app.Post("/users/:id", fiberlimit.Limit(newLimiter(), "a", 1, time.Hour, byID), func(fiber.Ctx) error { return nil })
		for name, url := range map[string]string{"gin": listen(t, g), "echo": listen(t, e), "echo5": listen(t, e5), "fiber": listenFiber(t, app)} {
			var got []int
			for _, id := range []string{"Ann", "bob", "%41nn"} {
				got = append(got, post(t, url+"/users/"+id).status)
			}
			expect(t, name, got, []int{200, 200, 429})
		}
	})
}

func TestConnectWarnsOfDeniedUnlessItIsADefault(t *testing.T) {
	denied := limiter.Denied(func(http.ResponseWriter, *http.Request, *limit.Verdict) {})
	var log strings.Builder
	rl := limiter.New(ringlimittest.New(nil), denied, limiter.Logger(slog.New(slog.NewTextHandler(&log, nil))))
	connectlimit.Limit(rl, "a", 1, time.Hour)
	expect(t, "the log with a default", log.String(), "")
	connectlimit.Limit(rl, "a", 1, time.Hour, denied)
	expect(t, "the log names the option", strings.Contains(log.String(), "option=Denied"), true)
}

func TestOnFailure(t *testing.T) {
	inEachFramework(t, func(t *testing.T, f framework) {
		broken := ringlimittest.New(nil)
		broken.Fail(errors.New("broken"))
		rl := limiter.New(broken, limiter.Logger(slog.New(slog.DiscardHandler)))
		for onFailure, want := range map[limit.OnFailure]int{limit.FailAllow: 200, limit.FailDeny: 500} {
			url := f.serve(t, succeed, rl.Policy("calls", 1, time.Hour, limiter.OnFailure(onFailure)).Config())
			expect(t, fmt.Sprint(onFailure), post(t, url+route).status, want)
		}
	})
}

func TestHeadersOfNestedLimits(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		for _, names := range [][]string{{}, {"X-Ratelimit-Limit"}, {"Ratelimit-Policy"}} {
			for _, sizes := range [][2]int64{{1, 5}, {5, 1}} {
				rl := w.limiter(t, limiter.Headers(names...))
				url := f.serve(t, succeed, rl.Policy("a", sizes[0], time.Hour).Config(), rl.Policy("b", sizes[1], time.Hour).Config())
				for _, status := range []int{200, 429} {
					got := post(t, url+route)
					expect(t, "status", got.status, status)
					expect(t, "has Retry-After", got.header.Get("Retry-After") != "", status == 429)
					expect(t, "number of headers", len(got.header)-len(got.withoutLimitHeaders().header), len(names))
					for _, name := range names {
						value := got.header.Get(name)
						expect(t, name+": "+value, value == "1" || strings.Contains(value, "q=1;"), true)
					}
				}
			}
		}
	})
}

// logLines is a log's destination that is safe for concurrent use.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestMistakesAreLogged(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		lines := make(logLines, 10)
		rl := w.limiter(t, limiter.Logger(slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelWarn}))))
		cfg := rl.Policy("calls", 5, time.Hour).Config()
		post(t, f.serve(t, func(c call) (int, error) { c.spent(3); return http.StatusOK, nil }, cfg, cfg)+route)
		log := <-lines + <-lines
		expect(t, log, strings.Contains(log, "counted twice") && strings.Contains(log, "Estimate"), true)
	})
}
