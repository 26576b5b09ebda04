package fastpath

import (
	"net/http"
	"slices"

	"github.com/valyala/fasthttp"
)

// maxKeptBytes is the size of the largest response buffer that an idle connection keeps.
const maxKeptBytes = 16 << 10

// A response is an http.ResponseWriter that fills in fasthttp's response.
type response struct {
	out         *fasthttp.Response
	header      http.Header
	names       []string // the keys of header, sorted
	wroteHeader bool
	hasType     bool // the handler has set Content-Type
	body        []byte
}

func (w *response) reset(out *fasthttp.Response) {
	if w.header == nil {
		w.header = make(http.Header)
	}
	clear(w.header)
	*w = response{out: out, header: w.header, names: w.names[:0], body: w.body[:0]}
}

func (w *response) Header() http.Header { return w.header }

func (w *response) WriteHeader(status int) {
	if w.wroteHeader {
		return
	}
	w.wroteHeader = true
	w.out.SetStatusCode(status)
	_, w.hasType = w.header["Content-Type"]
	for name := range w.header {
		w.names = append(w.names, name)
	}
	slices.Sort(w.names) // as net/http does, so that equal responses look equal
	for _, name := range w.names {
		for _, value := range w.header[name] {
			w.out.Header.Add(name, value)
		}
	}
}

func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	w.body = append(w.body, p...)
	return len(p), nil
}

// finish completes the response after the handler has returned.
func (w *response) finish() {
	w.WriteHeader(http.StatusOK)
	if !w.hasType && len(w.body) > 0 {
		w.out.Header.SetContentType(http.DetectContentType(w.body))
	}
	w.out.SetBodyRaw(w.body)
}

// release drops a large buffer once the response has been sent.
func (w *response) release() {
	if cap(w.body) > maxKeptBytes {
		w.body = nil
	}
}
