package httpfront_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// Users of your own, refusals in your own words, and no charge for a request that fails.
func ExampleMiddleware() {
	limiter := ringlimittest.New(rules.MustNew(rules.Tier("free", rules.PerMinute("per-user", 1)))) // or a node, or a client
	limited := httpfront.Middleware(httpfront.Config{
		Checker: limiter,
		Request: func(r *http.Request, q *limit.Request) error {
			q.Key, q.Tier = r.URL.Query().Get("user"), "free"
			return nil
		},
		Denied: func(w http.ResponseWriter, _ *http.Request, v *limit.Verdict) {
			fmt.Fprint(w, "back in ", v.RetryAfter)
		},
		RefundIf: httpfront.ServerError,
	})
	handler := limited(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/broken" {
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprint(w, "the backend")
	}))

	for _, target := range []string{"/broken?user=a", "/?user=a", "/?user=a", "/?user=b"} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest("GET", target, nil))
		fmt.Println(w.Code, w.Body)
	}
	// Output:
	// 502 the backend
	// 200 the backend
	// 429 back in 1m0s
	// 200 the backend
}
