package httpapi

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// responseRecorder is an http.ResponseWriter that keeps what the middleware would send. The result
// becomes the "response" field of a decision.
type responseRecorder struct {
	header http.Header
	status int // 0: the request is allowed, and the application writes the status and the body
	body   []byte
}

func (r *responseRecorder) Header() http.Header { return r.header }

func (r *responseRecorder) WriteHeader(status int) { r.status = status }

func (r *responseRecorder) Write(p []byte) (int, error) {
	r.body = append(r.body, p...)
	return len(p), nil
}

func (r *responseRecorder) reset() {
	if r.header == nil {
		r.header = make(http.Header)
	}
	clear(r.header)
	r.status = 0
	r.body = r.body[:0]
}

// record records the middleware's response to a verdict that was made at now. It does not wait for the
// verdict's delay, but updates v and the headers as if the delay had passed.
func (s *server) record(r *responseRecorder, v *limit.Verdict, now time.Time) {
	r.reset()
	if !v.Allowed {
		s.gate.Deny(r.header, v, now).Write(r)
		return
	}
	if v.Delay > 0 {
		now = now.Add(v.Delay)
		wait.Advance(v, v.Delay)
	}
	limitheaders.Set(r.header, v, now)
}

// appendResponse adds the "response" field to the decision at the end of b. json.Marshal would take 2.4 µs
// instead of 0.3, which adds 10% to the servers' CPU time for such a check in a batch of 32.
func appendResponse(b []byte, r *responseRecorder) []byte {
	b = append(b[:len(b)-1], `,"response":{"headers":`...)
	b = appendHeaders(b, r.header)
	if r.status != 0 {
		b = append(b, `,"status":`...)
		b = strconv.AppendInt(b, int64(r.status), 10)
		b = append(b, `,"body":`...)
		b, _ = jsontext.AppendQuote(b, r.body)
	}
	return append(b, "}}"...)
}

// appendHeaders appends headers that have one value each as a JSON object, sorted by name.
func appendHeaders(b []byte, h http.Header) []byte {
	names := make([]string, 0, 16)
	for name, values := range h {
		if len(values) > 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	b = append(b, '{')
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendHeaderName(b, name)
		b = append(b, ':')
		b, _ = jsontext.AppendQuote(b, h[name][0])
	}
	return append(b, '}')
}

// appendHeaderName appends a name that is in Go's canonical form as a JSON string, in its documented spelling.
func appendHeaderName(b []byte, name string) []byte {
	before, after, found := strings.Cut(name, "Ratelimit")
	b = append(b, '"')
	b = append(b, before...)
	if found {
		b = append(b, "RateLimit"...)
		b = append(b, after...)
	}
	return append(b, '"')
}

// appendNodeNumber adds a field with a node's number to the JSON object at the end of b, unless the number is 0.
// Callers use these numbers to send a key's next check straight to its owner.
func appendNodeNumber(b []byte, prefix string, number uint32) []byte {
	if number == 0 {
		return b
	}
	b = append(b[:len(b)-1], prefix...)
	b = strconv.AppendUint(b, uint64(number), 10)
	return append(b, '}')
}
