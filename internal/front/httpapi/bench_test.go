package httpapi

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/limit"
)

const benchBody = `{"key":"cust_42","route":"POST /v1/charges","cost":1,"tier":"free"}`

// BenchmarkCheck measures the server with a Checker that answers at once. It reports the ratio
// to a similar handler that uses encoding/json and is not strict.
func BenchmarkCheck(b *testing.B) {
	rule := fronttest.PerMinute(b, 100)
	cfg := Config{Checker: fronttest.Node(fronttest.Says{Verdict: limit.Verdict{Allowed: true, Rule: rule.Public(), Source: limit.SourceOwner, Limit: 100, Remaining: 99}})}
	ask := asker(New(cfg), "/v1/check", benchBody)
	b.ReportAllocs()
	for b.Loop() {
		ask()
	}
	b.ReportMetric(ratio(b, asker(http.HandlerFunc(plain), "/v1/check", benchBody)), "encoding_json/ratio")
}

// BenchmarkChecks100 measures a batch, and reports the ratio to as many single checks.
func BenchmarkChecks100(b *testing.B) {
	rule := fronttest.PerMinute(b, 100)
	cfg := Config{Checker: fronttest.Node(fronttest.Says{Verdict: limit.Verdict{Allowed: true, Rule: rule.Public(), Source: limit.SourceOwner, Limit: 100, Remaining: 99}})}
	ask, single := asker(New(cfg), "/v1/checks", distinct(100)), asker(New(cfg), "/v1/check", benchBody)
	b.ReportAllocs()
	for b.Loop() {
		ask()
	}
	b.ReportMetric(ratio(b, func() {
		for range 100 {
			single()
		}
	}), "checks/ratio")
}

// BenchmarkCheckWithResponse measures the check of remote middleware, and reports the ratio to BenchmarkCheck's.
func BenchmarkCheckWithResponse(b *testing.B) {
	h := allowing(b)
	ask := asker(h, "/v1/check", strings.Replace(benchBody, "{", `{"response":true,`, 1))
	b.ReportAllocs()
	for b.Loop() {
		ask()
	}
	b.ReportMetric(ratio(b, asker(h, "/v1/check", benchBody)), "check/ratio")
}

// BenchmarkAuthorize measures the request of a proxy, and reports the ratio to BenchmarkCheck's.
func BenchmarkAuthorize(b *testing.B) {
	h := allowing(b)
	ask := authorizer(h)
	b.ReportAllocs()
	for b.Loop() {
		ask()
	}
	b.ReportMetric(ratio(b, asker(h, "/v1/check", benchBody)), "check/ratio")
}

// allowing returns a server whose Checker admits at once.
func allowing(tb testing.TB) http.Handler {
	return New(Config{Checker: fronttest.Node(fronttest.Says{Verdict: limit.Verdict{Allowed: true, Rule: fronttest.PerMinute(tb, 100).Public(), Limit: 100, Remaining: 99}})})
}

// authorizer returns a function that sends h the request of a proxy. It allocates nothing itself.
func authorizer(h http.Handler) func() {
	r := fronttest.From("10.0.0.1:1", "GET", "/v1/authorize", "X-API-Key: cust_42", "X-Forwarded-Method: POST", "X-Forwarded-Uri: /v1/charges?x=1")
	w := &fronttest.Nowhere{Headers: http.Header{}}
	return func() {
		clear(w.Headers)
		h.ServeHTTP(w, r)
	}
}

// For a proxy's request, the server only allocates the route, the text of the headers, and the
// slice of their values.
func TestAuthorizeAllocations(t *testing.T) {
	if got := testing.AllocsPerRun(1000, authorizer(allowing(t))); got > 3 {
		t.Errorf("%v allocations, want at most 3", got)
	}
}

// ratio returns the benchmark's time so far, divided by the time of as many calls of peer.
func ratio(b *testing.B, peer func()) float64 {
	ours, start := b.Elapsed(), time.Now()
	for range b.N {
		peer()
	}
	return float64(ours) / float64(time.Since(start))
}

// asker returns a function that sends h a request. It allocates nothing itself.
func asker(h http.Handler, path, body string) func() {
	r := httptest.NewRequest("POST", path, nil)
	r.Header.Set("Content-Type", "application/json")
	w, text := &fronttest.Nowhere{Headers: http.Header{}}, strings.NewReader(body)
	r.Body = io.NopCloser(text)
	return func() {
		text.Reset(body)
		clear(w.Headers)
		h.ServeHTTP(w, r)
	}
}

func plain(w http.ResponseWriter, r *http.Request) {
	var req struct {
		Key, Route, Tier string
		Cost             int64
	}
	if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(map[string]any{
		"allowed": true, "limit": 100, "remaining": 99, "retry_after_ms": 0,
		"reset_at": "2025-02-01T12:01:00.000Z", "rule": "global", "source": "owner",
	})
}
