package httpfront

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
)

// responseWriter is the writer that the middleware gives a handler. It restores the headers of the limits just before
// the final response begins, and records its status. Setting them once is not enough: httputil.ReverseProxy, for
// example, clears the header map after a 1xx response, and adds the backend's headers to ours.
type responseWriter struct {
	inner         http.ResponseWriter
	pinned        limitheaders.Pinned
	defaultStatus int // for a handler that writes no status; 0: that of inner
	status        int // 0 until a final status or a body is written
	hijacked      bool

	request *http.Request // the handler's; nil for a denial
	copied  *requestCopy  // nil if the handler has the original request
}

func newResponseWriter(w http.ResponseWriter, a *gate.Admission) *responseWriter {
	return &responseWriter{inner: w, pinned: a.PinnedHeaders(w.Header())}
}

func (w *responseWriter) restoreHeaders() { w.pinned.Restore(w.inner.Header()) }

// prepare is called before the code around the middleware gets control: when the response begins, and when the
// handler ends.
func (w *responseWriter) prepare() {
	if w.status == 0 || w.hijacked { // otherwise the headers have been sent
		w.restoreHeaders()
	}
	if w.copied != nil {
		w.copied.publish()
	}
}

// outcome returns the status of the response, if that status tells how the request has ended.
//
// A handler that has written nothing has not necessarily succeeded. Frameworks write the response after the
// middleware has returned, or to another writer. After a hijack, the client gets no status from w.
func (w *responseWriter) outcome() (status int, known bool) {
	if w.status == 0 || w.hijacked {
		return 0, false
	}
	if w.status == http.StatusOK && mayBeFailedRPC(w.inner.Header()) {
		return 0, false
	}
	return w.status, true
}

// Header restores the headers after a hijack, because nothing else is called before the handler writes them to the
// connection. That is how httputil.ReverseProxy sends a 101.
func (w *responseWriter) Header() http.Header {
	if w.hijacked {
		w.restoreHeaders()
	}
	return w.inner.Header()
}

func (w *responseWriter) WriteHeader(status int) {
	final := status >= http.StatusOK
	if w.status == 0 && (final || status == http.StatusSwitchingProtocols) {
		w.prepare()
	}
	if w.status == 0 && status == http.StatusRequestEntityTooLarge {
		w.reportOversizedBody()
	}
	if w.status == 0 && final {
		w.status = status
	}
	w.inner.WriteHeader(status)
}

// reportOversizedBody tells the server to close the connection instead of reading the rest of the body, if the
// handler has limited that body. [http.MaxBytesReader] does this through an unexported method of the server's
// writer, which no wrapper can have.
func (w *responseWriter) reportOversizedBody() {
	if w.request == nil || !isMaxBytesReader(w.request.Body) {
		return
	}
	oversized := http.MaxBytesReader(w.inner, io.NopCloser(strings.NewReader("x")), 0)
	_, _ = oversized.Read(make([]byte, 1)) // it always fails, and tells inner
}

// beginBody is called before anything that makes inner send the headers. It leaves an implicit 200 to inner, which may
// want to see the body first, to detect its type.
func (w *responseWriter) beginBody() {
	switch {
	case w.status != 0 || w.hijacked:
	case w.defaultStatus != 0:
		w.WriteHeader(w.defaultStatus)
	default:
		w.prepare()
	}
}

// bodyBegun records that inner has sent the headers.
func (w *responseWriter) bodyBegun() {
	if w.status == 0 {
		w.status = http.StatusOK
	}
}

func (w *responseWriter) Write(body []byte) (int, error) {
	w.beginBody()
	w.bodyBegun()
	return w.inner.Write(body)
}

func (w *responseWriter) WriteString(body string) (int, error) {
	w.beginBody()
	w.bodyBegun()
	return io.WriteString(w.inner, body)
}

// ReadFrom lets inner use sendfile. If src has nothing, the handler can still write a status.
func (w *responseWriter) ReadFrom(src io.Reader) (n int64, err error) {
	w.beginBody()
	if to, ok := w.inner.(io.ReaderFrom); ok {
		n, err = to.ReadFrom(src)
	} else {
		n, err = io.Copy(w.inner, src)
	}
	if n > 0 {
		w.bodyBegun()
	}
	return n, err
}

func (w *responseWriter) FlushError() error {
	w.beginBody()
	err := http.NewResponseController(w.inner).Flush()
	if err == nil {
		w.bodyBegun()
	}
	return err
}

func (w *responseWriter) hijack() (net.Conn, *bufio.ReadWriter, error) {
	w.prepare()
	conn, buffered, err := http.NewResponseController(w.inner).Hijack()
	if err == nil {
		w.hijacked = true
	}
	return conn, buffered, err
}

func (w *responseWriter) SetReadDeadline(deadline time.Time) error {
	return http.NewResponseController(w.inner).SetReadDeadline(deadline)
}

func (w *responseWriter) SetWriteDeadline(deadline time.Time) error {
	return http.NewResponseController(w.inner).SetWriteDeadline(deadline)
}

func (w *responseWriter) EnableFullDuplex() error {
	return http.NewResponseController(w.inner).EnableFullDuplex()
}

func (w *responseWriter) Unwrap() http.ResponseWriter { return w.inner }
