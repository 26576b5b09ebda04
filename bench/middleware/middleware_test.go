// Package middleware compares the middleware of package limiter with go-chi/httprate, in one process and without a cluster:
//
//	go test ./middleware -run - -bench . -count 10
package middleware

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/go-chi/httprate"

	"github.com/ringlimit/ringlimit/limiter"
)

const (
	clients = 10_000
	plenty  = 1_000_000 // requests per minute, which no client reaches
)

func BenchmarkRinglimit(b *testing.B) {
	rl, err := limiter.Open(b.Context(), limiter.Logger(slog.New(slog.DiscardHandler)))
	if err != nil {
		b.Fatal(err)
	}
	defer rl.Close()
	measure(b, rl.Limit("ip", plenty, time.Minute))
}

func BenchmarkHttprate(b *testing.B) { measure(b, httprate.LimitBy(plenty, time.Minute, remoteIP)) }

// remoteIP returns the key of a client that connects directly.
func remoteIP(r *http.Request) (string, error) {
	ip, _, err := net.SplitHostPort(r.RemoteAddr)
	return httprate.CanonicalizeIP(ip), err
}

// measure sends allowed requests from many addresses. As in net/http, each response has a new header map.
func measure(b *testing.B, middleware func(http.Handler) http.Handler) {
	b.Helper()
	handler := middleware(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	addresses := make([]string, clients)
	for i := range addresses {
		addresses[i] = fmt.Sprintf("10.0.%d.%d:40000", i/256, i%256)
	}
	r := httptest.NewRequest(http.MethodGet, "/v1/orders", nil)
	r.Header.Set("Accept", "application/json")
	r.Header.Set("User-Agent", "benchmark")
	send := func(address string) {
		r.RemoteAddr = address
		w := &response{header: http.Header{}}
		handler.ServeHTTP(w, r)
		if w.status != http.StatusNoContent {
			b.Fatalf("the status is %d", w.status)
		}
	}
	for _, address := range addresses { // creates the counters
		send(address)
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		send(addresses[i%clients])
	}
}

// response is a ResponseWriter that adds no cost of its own.
type response struct {
	header http.Header
	status int
}

func (r *response) Header() http.Header            { return r.header }
func (r *response) WriteHeader(status int)         { r.status = status }
func (r *response) Write(body []byte) (int, error) { return len(body), nil }
