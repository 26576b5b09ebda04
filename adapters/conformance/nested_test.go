package conformance

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringlimit/ringlimit/adapters/connectlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func TestAnInnerDenialCostsNothing(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		for _, test := range []struct {
			name, innerKey string
			refundIf       func(status int) bool
			want           string
		}{
			{"the same key", "X-Api-Key", nil, "100 0 1"},
			{"another key", "Content-Type", nil, "100 0 4"},
			{"RefundIf declines", "X-Api-Key", httpfront.ServerError, "100 0 1"},
			{"RefundIf accepts", "X-Api-Key", func(status int) bool { return status == http.StatusTooManyRequests }, "100 0 1"},
		} {
			t.Run(test.name, func(t *testing.T) {
				outer := w.holding(t)
				rl := w.limiter(t)
				url := f.serve(t, succeed,
					httpfront.Config{Checker: outer, RefundIf: test.refundIf},
					rl.Policy("middle", 100, time.Hour).Config(),
					rl.Policy("inner", 1, time.Hour, f.by(test.innerKey)).Config())
				expect(t, "the first status", post(t, url+route).status, 200)
				for range 3 {
					got := post(t, url+route)
					expect(t, "status", got.status, 429)
					expect(t, "policy", got.header["Ratelimit-Policy"], []string{`"inner";q=1;w=3600`})
				}
				expectUsage(t, outer, test.want)
			})
		}
	})
}

func TestNestedLimitsAllAppearInTheHeaders(t *testing.T) {
	inEachFramework(t, func(t *testing.T, f framework) {
		for _, n := range [][3]int64{{2, 9, 7}, {9, 2, 7}, {9, 7, 2}} {
			rl := limiter.New(ringlimittest.New(nil))
			url := f.serve(t, succeed,
				rl.Policy("outer", n[0], time.Hour).Config(),
				rl.Policy("dry", 1, time.Hour, limiter.Shadow()).Config(),
				rl.Policy("slots", n[1], limiter.AtOnce).Config(),
				rl.Policy("hidden", 50, time.Hour, limiter.Headers()).Config(),
				rl.Policy("inner", n[2], time.Minute).Config())
			header := post(t, url+route).header

			policies := fmt.Sprintf(`"outer";q=%d;w=3600, "slots";q=%d;qu="concurrent-requests", "inner";q=%d;w=60`, n[0], n[1], n[2])
			expect(t, "RateLimit-Policy", header["Ratelimit-Policy"], []string{policies})
			remaining := regexp.MustCompile(`"\w+";a=\d+`).FindAllString(strings.Join(header["Ratelimit"], " "), -1)
			expect(t, "RateLimit", remaining, fmt.Sprintf(`["outer";a=%d "slots";a=%d "inner";a=%d]`, n[0]-1, n[1]-1, n[2]-1))
			expect(t, "X-RateLimit-Remaining", header["X-Ratelimit-Remaining"], []string{"1"})
		}
	})
}

func TestAConnectDenialReleasesTheHoldsOfHTTPMiddleware(t *testing.T) {
	bothWays(t, func(t *testing.T, w way) {
		outer := w.holding(t)
		closed := connectlimit.Limit(w.limiter(t), "closed", 0, time.Hour)
		h := connect.NewUnaryHandler(route, echoUnary, connect.WithInterceptors(closed))
		expect(t, "status", post(t, listen(t, httpfront.Middleware(httpfront.Config{Checker: outer})(h))+route).status, 429)
		expectUsage(t, outer, "0 0 1")
	})
}
