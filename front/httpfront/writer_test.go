package httpfront

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/limit"
)

// limitHeaders returns the headers of the limits in h.
func limitHeaders(h http.Header) http.Header {
	h = h.Clone()
	maps.DeleteFunc(h, func(name string, _ []string) bool { return !strings.Contains(strings.ToLower(name), "ratelimit") })
	return h
}

// limitTo returns a middleware with new counters and a fixed clock.
func limitTo(t *testing.T, n int64) func(http.Handler) http.Handler {
	return Middleware(Config{Checker: fronttest.Limited(t, n), Edge: true, Now: func() time.Time { return fronttest.Noon }})
}

// expectHeadersOf checks that a response has exactly the headers of the first request to a limit of n.
func expectHeadersOf(t *testing.T, n int64, response http.Header) {
	t.Helper()
	want := limitHeaders(fronttest.Do(limitTo(t, n)(fronttest.Responds(204)), fronttest.From("192.0.2.1:1", "GET", "/")).Header())
	got := limitHeaders(response)
	if len(want) != 8 || !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// fetch serves h over HTTP/1.1 or HTTP/2, and returns the final response to one request, without its body.
func fetch(t *testing.T, h http.Handler, http2 bool, request http.Header) *http.Response {
	t.Helper()
	server := httptest.NewUnstartedServer(h)
	protocols := new(http.Protocols)
	protocols.SetHTTP1(!http2)
	protocols.SetUnencryptedHTTP2(http2)
	server.Config.Protocols = protocols
	server.Start()
	defer server.Close()
	transport := &http.Transport{Protocols: protocols}
	defer transport.CloseIdleConnections()
	r, _ := http.NewRequestWithContext(t.Context(), "POST", server.URL, strings.NewReader("a body"))
	maps.Copy(r.Header, request)
	response, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	return response
}

func recovering(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if recover() != nil {
				http.Error(w, "recovered", http.StatusInternalServerError)
			}
		}()
		next.ServeHTTP(w, r)
	})
}

// opaque is a writer that hides the one it wraps.
type opaque struct{ http.ResponseWriter }

// unwrapping is a writer that only http.ResponseController can see through, as those of Caddy.
type unwrapping struct{ http.ResponseWriter }

func (u unwrapping) Unwrap() http.ResponseWriter { return u.ResponseWriter }

// surroundings are other middlewares that may be on either side of ours.
var surroundings = map[string]func(http.Handler) http.Handler{
	"nothing": func(next http.Handler) http.Handler { return next },
	"timeout": func(next http.Handler) http.Handler { return http.TimeoutHandler(next, time.Hour, "") },
	"opaque": func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { next.ServeHTTP(opaque{w}, r) })
	},
	"unwrapping": func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { next.ServeHTTP(unwrapping{w}, r) })
	},
}

var headerChanges = map[string]func(http.ResponseWriter){
	"set":        func(w http.ResponseWriter) { w.Header().Set("RateLimit-Remaining", "0") },
	"add":        func(w http.ResponseWriter) { w.Header().Add("RateLimit-Policy", "other") },
	"delete":     func(w http.ResponseWriter) { w.Header().Del("RateLimit") },
	"clear":      func(w http.ResponseWriter) { clear(w.Header()) },
	"other case": func(w http.ResponseWriter) { w.Header()["X-RateLimit-Limit"] = []string{"7"} },
	"in place": func(w http.ResponseWriter) {
		for _, values := range w.Header() {
			values[0] = "0"
		}
	},
	"early hints": func(w http.ResponseWriter) {
		w.WriteHeader(http.StatusEarlyHints)
		clear(w.Header())
	},
}

var responseStarts = map[string]func(http.ResponseWriter){
	"nothing":     func(http.ResponseWriter) {},
	"WriteHeader": func(w http.ResponseWriter) { w.WriteHeader(http.StatusAccepted) },
	"Write":       func(w http.ResponseWriter) { w.Write([]byte("ok")) },
	"WriteString": func(w http.ResponseWriter) { io.WriteString(w, "ok") },
	"ReadFrom":    func(w http.ResponseWriter) { io.Copy(w, iotest.HalfReader(strings.NewReader("ok"))) },
	"Flush":       func(w http.ResponseWriter) { http.NewResponseController(w).Flush() },
	"Error":       func(w http.ResponseWriter) { http.Error(w, "no", http.StatusBadGateway) },
	"panic":       func(http.ResponseWriter) { panic("the handler fails") },
}

func TestTheFinalResponseHasTheHeadersOnce(t *testing.T) {
	for changeName, change := range headerChanges {
		for startName, start := range responseStarts {
			handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				change(w)
				start(w)
				clear(w.Header()) // matters to a writer that buffers
			})
			for otherName, other := range surroundings {
				if otherName == "timeout" && startName == "panic" {
					continue // TimeoutHandler discards all that happens inside it
				}
				t.Run(fmt.Sprint(changeName, ",", startName, ",", otherName), func(t *testing.T) {
					for _, http2 := range []bool{false, true} {
						expectHeadersOf(t, 5, fetch(t, recovering(other(limitTo(t, 5)(other(handler)))), http2, nil).Header)
					}
				})
			}
		}
	}
}

func TestATimeoutHasTheHeaders(t *testing.T) {
	hangs := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-t.Context().Done() })
	response := fetch(t, limitTo(t, 5)(http.TimeoutHandler(hangs, 0, "")), false, nil)
	if response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("status %d, want 503", response.StatusCode)
	}
	expectHeadersOf(t, 5, response.Header)
}

func TestAReverseProxyKeepsTheHeaders(t *testing.T) {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusEarlyHints)
		w.Header().Set("RateLimit-Policy", `"backend";q=1`)
		w.Header().Set("X-RateLimit-Remaining", "0")
		if protocol := r.Header.Get("Upgrade"); protocol != "" {
			w.Header().Set("Connection", "Upgrade")
			w.Header().Set("Upgrade", protocol)
			w.WriteHeader(http.StatusSwitchingProtocols)
			conn, _, _ := http.NewResponseController(w).Hijack()
			conn.Close()
		}
	}))
	defer backend.Close()
	target, _ := url.Parse(backend.URL)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = backend.Client().Transport
	for status, request := range map[int]http.Header{
		http.StatusOK:                 {"Expect": {"100-continue"}},
		http.StatusSwitchingProtocols: {"Connection": {"Upgrade"}, "Upgrade": {"echo"}},
	} {
		for _, h := range []http.Handler{
			limitTo(t, 5)(proxy),
			surroundings["unwrapping"](limitTo(t, 5)(proxy)),
			limitTo(t, 5)(limitTo(t, 9)(proxy)),
			limitTo(t, 9)(limitTo(t, 5)(proxy)),
		} {
			response := fetch(t, h, false, request)
			if response.StatusCode != status {
				t.Errorf("status %d, want %d", response.StatusCode, status)
			}
			expectHeadersOf(t, 5, response.Header)
		}
	}
}

func TestNestedMiddlewaresShowTheStricterLimit(t *testing.T) {
	for name, between := range surroundings {
		t.Run(name, func(t *testing.T) {
			for _, change := range headerChanges {
				handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					change(w)
					io.WriteString(w, "ok")
				})
				expectHeadersOf(t, 5, fetch(t, limitTo(t, 5)(between(limitTo(t, 9)(handler))), false, nil).Header)
				expectHeadersOf(t, 5, fetch(t, limitTo(t, 9)(between(limitTo(t, 5)(handler))), false, nil).Header)
			}
			nested := limitTo(t, 2)(between(limitTo(t, 1)(fronttest.Responds(204))))
			fetch(t, nested, false, nil)
			refusal := fetch(t, nested, false, nil)
			if refusal.StatusCode != 429 || !slices.Equal(refusal.Header.Values("RateLimit-Limit"), []string{"1"}) {
				t.Errorf("the inner middleware refuses: %d %v", refusal.StatusCode, refusal.Header)
			}
		})
	}
}

func TestAHandlersOwnDenialKeepsItsHeaders(t *testing.T) {
	v := limit.Verdict{Rule: fronttest.Limited(t, 7).Tiers["default"].Public(), Limit: 7, Reason: limit.InUse} // it has no Reset headers
	want := http.Header{}
	limitheaders.Set(want, &v, fronttest.Noon)
	denies := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { respond.Deny(w.Header(), &v, fronttest.Noon, 0).Write(w) })
	got := limitHeaders(fetch(t, limitTo(t, 5)(denies), false, nil).Header)
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWithoutALimitTheHandlersHeadersStay(t *testing.T) {
	unlimited := Middleware(Config{Checker: fronttest.NewCounters(map[string]*algorithm.Rule{"default": nil})})
	handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("RateLimit", "own") })
	if got := fetch(t, unlimited(handler), false, nil).Header.Get("RateLimit"); got != "own" {
		t.Errorf("RateLimit is %q, want the handler's", got)
	}
}

func TestDeniedKeepsStatusAndHeaders(t *testing.T) {
	for _, start := range []string{"nothing", "Write", "WriteString", "ReadFrom", "Flush"} {
		denied := func(w http.ResponseWriter, _ *http.Request, _ *limit.Verdict) {
			headerChanges["early hints"](w)
			responseStarts[start](w)
		}
		h := Middleware(Config{Checker: fronttest.Limited(t, 1), Denied: denied})(fronttest.Responds(204))
		fetch(t, h, false, nil)
		refusal := fetch(t, h, false, nil)
		if refusal.StatusCode != 429 || len(limitHeaders(refusal.Header)) != 8 {
			t.Errorf("%s: %d %v", start, refusal.StatusCode, refusal.Header)
		}
	}
}

func TestAFailedCopyCanStillBeRefunded(t *testing.T) {
	h := Middleware(Config{Checker: fronttest.Limited(t, 1), RefundIf: ServerError})(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.Copy(w, iotest.ErrReader(io.ErrUnexpectedEOF))
		w.WriteHeader(http.StatusBadGateway)
	}))
	for range 2 {
		if status := fetch(t, h, false, nil).StatusCode; status != http.StatusBadGateway {
			t.Errorf("status %d, want 502", status)
		}
	}
}

// capable has the methods of every capability.
type capable struct{ fronttest.Nowhere }

func (*capable) Flush()                                       {}
func (*capable) Hijack() (net.Conn, *bufio.ReadWriter, error) { return nil, nil, nil }
func (*capable) Push(string, *http.PushOptions) error         { return nil }
func (*capable) CloseNotify() <-chan bool                     { return nil }

func capabilitiesOf(w http.ResponseWriter) (has capabilities) {
	_, flusher := w.(http.Flusher)
	_, hijacker := w.(http.Hijacker)
	_, pusher := w.(http.Pusher)
	_, notifier := w.(closeNotifier)
	for capability, ok := range map[capabilities]bool{flushes: flusher, hijacks: hijacker, pushes: pusher, notifies: notifier} {
		if ok {
			has |= capability
		}
	}
	return has
}

func TestTheWriterKeepsItsCapabilities(t *testing.T) {
	all := new(capable)
	for want := range notifies << 1 {
		if got := capabilitiesOf(newResponseWriter(all, &gate.Admission{}).with(want, all, all)); got != want {
			t.Errorf("capabilities %04b, want %04b", got, want)
		}
	}
	for _, http2 := range []bool{false, true} {
		fetch(t, http.HandlerFunc(func(server http.ResponseWriter, r *http.Request) {
			limitTo(t, 5)(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if got, want := capabilitiesOf(w), capabilitiesOf(server); got != want {
					t.Errorf("%s: capabilities %04b, want %04b", r.Proto, got, want)
				}
				c := http.NewResponseController(w)
				if err := errors.Join(c.SetReadDeadline(time.Time{}), c.SetWriteDeadline(time.Time{}), c.EnableFullDuplex(), c.Flush()); err != nil {
					t.Errorf("%s: %v", r.Proto, err)
				}
			})).ServeHTTP(server, r)
		}), http2, nil)
	}
}

func TestTheWriterAllocatesTwice(t *testing.T) {
	w := &capable{fronttest.Nowhere{Headers: http.Header{}}}
	l := NewLimiter(Config{Checker: fronttest.Limited(t, 5)})
	r := fronttest.From("192.0.2.1:1", "GET", "/")
	if err := l.gate.AdmitHeaders(w.Headers, r); err != nil {
		t.Fatal(err)
	}
	handler := fronttest.Responds(204)
	if got := testing.AllocsPerRun(100, func() { l.run(newResponseWriter(w, &gate.Admission{}), r, handler) }); got > 2 {
		t.Errorf("%v allocations, want at most 2", got)
	}
}
