package fiberlimit

import (
	"iter"
	"maps"
	"net/http"
	"slices"

	"github.com/gofiber/fiber/v3"
	"github.com/valyala/fasthttp"

	"github.com/ringlimit/ringlimit/front"
)

// writer is an http.ResponseWriter for a Fiber response. All limits of a request share one writer, because
// they combine their headers in its header map.
type writer struct {
	response    *fasthttp.Response
	header      http.Header
	wroteHeader bool
}

type writerKey struct{}

func writerOf(c fiber.Ctx) *writer {
	w, ok := c.Locals(writerKey{}).(*writer)
	if !ok || w.response != c.Response() {
		w = &writer{response: c.Response(), header: http.Header{}}
		c.Locals(writerKey{}, w)
	}
	return w
}

func (w *writer) Header() http.Header { return w.header }

func (w *writer) WriteHeader(status int) {
	if w.wroteHeader {
		return
	}
	w.wroteHeader = true
	w.copyLimitHeaders()
	for name, values := range w.header {
		if name != "Set-Cookie" { // earlier handlers keep their cookies
			w.response.Header.Del(name)
		}
		for _, value := range values {
			w.response.Header.Add(name, value)
		}
	}
	w.response.SetStatusCode(status)
}

func (w *writer) Write(body []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	w.response.AppendBody(body)
	return len(body), nil
}

// copyLimitHeaders replaces the rate limit headers of the response with ours, if we have any.
func (w *writer) copyLimitHeaders() {
	if w.header["Ratelimit-Policy"] == nil {
		return
	}
	var extra, seen []string // Set replaces only the first of several values
	for key := range w.response.Header.All() {
		if !front.IsLimitHeader(string(key)) {
			continue
		}
		name := string(key)
		if len(w.header[name]) == 0 || slices.Contains(seen, name) {
			extra = append(extra, name)
		}
		seen = append(seen, name)
	}
	deleteHeaders(&w.response.Header, extra...)
	for name, values := range w.header {
		if len(values) > 0 && front.IsLimitHeader(name) {
			w.response.Header.Set(name, values[0])
		}
	}
}

// valuesOf returns the values of a header or trailer in the Fiber response.
func (w *writer) valuesOf(name string) []string {
	var values []string
	for _, value := range w.response.Header.PeekAll(name) {
		values = append(values, string(value))
	}
	return values
}

// fastHeader is the header of a fasthttp request or response.
type fastHeader interface {
	All() iter.Seq2[[]byte, []byte]
	Add(name, value string)
	Del(name string)
}

// deleteHeaders deletes headers, and keeps the values of every other header in order. Del alone moves the
// last value into the gap.
func deleteHeaders(h fastHeader, names ...string) {
	if len(names) == 0 {
		return
	}
	repeated := map[string][]string{}
	for name, value := range h.All() {
		repeated[string(name)] = append(repeated[string(name)], string(value))
	}
	for _, name := range names {
		h.Del(name)
		delete(repeated, name)
	}
	maps.DeleteFunc(repeated, func(name string, values []string) bool {
		return len(values) == 1 || name == "Set-Cookie" // cookies are stored apart
	})
	for name := range repeated {
		h.Del(name)
	}
	for name, values := range repeated {
		for _, value := range values {
			h.Add(name, value)
		}
	}
}
