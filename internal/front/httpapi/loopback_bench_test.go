package httpapi

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/limit"
)

// BenchmarkLoopback measures the server over one connection. The baseline is a handler of
// net/http that reads as much and writes a constant response of the same size. floor/ratio
// compares their times; allocs-beyond/op is what only the server allocates.
func BenchmarkLoopback(b *testing.B) {
	h := New(Config{Checker: fronttest.Node(fronttest.Says{Verdict: limit.Verdict{Allowed: true, Rule: fronttest.PerMinute(b, 100).Public(), Source: limit.SourceOwner, Limit: 100, Remaining: 99}})})
	for name, ask := range map[string]string{
		"check":     posting("/v1/check", benchBody),
		"authorize": "GET /v1/authorize HTTP/1.1\r\nHost: a\r\nX-API-Key: cust_42\r\nX-Forwarded-Method: POST\r\nX-Forwarded-Uri: /v1/charges\r\n\r\n",
		"checks":    posting("/v1/checks", distinct(100)),
	} {
		b.Run(name, func(b *testing.B) {
			server := dial(b, h, ask)
			baseline := dial(b, constant(server()), ask)
			server()
			baseline()
			ours := mallocs(func() {
				for b.Loop() {
					server()
				}
			})
			theirs := mallocs(func() { b.ReportMetric(ratio(b, func() { baseline() }), "baseline/ratio") })
			b.ReportMetric((ours-theirs)/float64(b.N), "allocs-beyond/op")
		})
	}
}

func posting(path, body string) string {
	return "POST " + path + " HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nContent-Length: " + strconv.Itoa(len(body)) + "\r\n\r\n" + body
}

// constant returns a handler that responds with a body of n bytes.
func constant(n int64) http.HandlerFunc {
	body, kind := make([]byte, n), []string{"application/json"}
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header()["Content-Type"] = kind
		w.WriteHeader(http.StatusOK)
		_, _ = w.Write(body)
	}
}

// dial connects to h. It returns a function that sends a request, and returns the length of the
// response's body.
func dial(b *testing.B, h http.Handler, ask string) func() int64 {
	server := httptest.NewServer(h)
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { conn.Close(); server.Close() })
	in, out := bufio.NewReader(conn), []byte(ask)
	return func() int64 {
		if _, err := conn.Write(out); err != nil {
			b.Fatal(err)
		}
		answer, err := http.ReadResponse(in, nil)
		if err != nil || answer.StatusCode != http.StatusOK {
			b.Fatal(answer, err)
		}
		n, err := io.Copy(io.Discard, answer.Body)
		if err != nil {
			b.Fatal(err)
		}
		return n
	}
}

func mallocs(f func()) float64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return float64(after.Mallocs - before.Mallocs)
}
