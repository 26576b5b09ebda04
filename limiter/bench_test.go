package limiter

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// BenchmarkDefaultWindow compares a middleware that has the default window with one that has a sliding counter. The node runs
// alone, so the algorithm is as large a part of a check as it can be. After 20 requests, a client's log is full.
func BenchmarkDefaultWindow(b *testing.B) {
	const clients = 10_000
	for _, requestsEach := range []int{4, 80} {
		b.Run(fmt.Sprint(requestsEach, "-requests-each"), func(b *testing.B) {
			rl, err := Open(b.Context())
			if err != nil {
				b.Fatal(err)
			}
			defer rl.Close()
			requests := make([]*http.Request, clients)
			for i, client := range rand.Perm(clients) {
				requests[i] = httptest.NewRequestWithContext(b.Context(), http.MethodGet, "/", http.NoBody)
				requests[i].RemoteAddr = fmt.Sprintf("198.18.%d.%d:1234", client/256, client%256)
			}
			page := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
			sendAll := func(handler http.Handler) time.Duration {
				began := time.Now()
				for _, r := range requests {
					handler.ServeHTTP(httptest.NewRecorder(), r)
				}
				return time.Since(began)
			}

			var window, counter time.Duration
			rounds := 0
			for b.Loop() {
				rounds++
				withWindow := rl.Limit(fmt.Sprint("window", rounds), 100, time.Hour)(page)
				withCounter := rl.Limit(fmt.Sprint("counter", rounds), 100, time.Hour, Algorithm(limit.SlidingWindowCounter))(page)
				for range requestsEach {
					window += sendAll(withWindow)
					counter += sendAll(withCounter)
				}
			}
			b.ReportMetric(float64(window)/float64(rounds*requestsEach*clients), "ns/op")
			b.ReportMetric(float64(window)/float64(counter), "×counter")
		})
	}
}

// BenchmarkAllow measures a direct call. The node runs alone, and allows every request.
func BenchmarkAllow(b *testing.B) {
	rl, err := Open(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	defer rl.Close()
	keys := make([]string, 1000)
	for i := range keys {
		keys[i] = fmt.Sprint("user-", i)
	}
	policy := rl.Policy("api", 1_000_000_000, time.Minute)
	b.ReportAllocs()
	ctx := b.Context()
	for i := 0; b.Loop(); i++ {
		verdict, err := policy.Allow(ctx, keys[i%len(keys)])
		if err != nil || !verdict.Allowed {
			b.Fatalf("got %+v and the error %v, want an allowed request", verdict, err)
		}
	}
}
