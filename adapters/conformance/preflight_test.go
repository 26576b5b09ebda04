package conformance

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

func TestPreflights(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		if f.rpc {
			return // no interceptor sees an OPTIONS request
		}
		url := f.serve(t, succeed, httpfront.Config{
			Checker: w.checker(t, rules.PerHour("calls", 1)),
			Request: func(_ *http.Request, q *limit.Request) error { q.Key = "ann"; return nil },
		})
		options := func(body io.Reader) int {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodOptions, url+route, body)
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Origin", "https://app.example")
			r.Header.Set("Access-Control-Request-Method", "POST")
			return send(t, r).status
		}
		expect(t, "a request", post(t, url+route).status, 200)
		expect(t, "with Content-Length", options(strings.NewReader("guess")), 429)
		expect(t, "chunked", options(io.MultiReader(strings.NewReader("guess"))), 429)
		expect(t, "the first preflight", options(nil), 200)
		expect(t, "the second preflight", options(nil), 429)
	})
}
