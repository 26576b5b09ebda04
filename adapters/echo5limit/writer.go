package echo5limit

import (
	"bufio"
	"net"
	"net/http"

	"github.com/labstack/echo/v5"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// watchResponse calls begin just before the handler's response begins. The function that it returns must be called when
// the handler has returned. It reports the status that the handler has written, or [httpfront.StatusUnknown].
func watchResponse(c *echo.Context, begin func()) (stop func() (status int)) {
	original := c.Response()
	if response, ok := original.(*echo.Response); ok {
		response.Before(begin)
		return func() int {
			if !response.Committed {
				return httpfront.StatusUnknown
			}
			return response.Status
		}
	}

	// Another writer may hold the status back from Echo's Response, as those for gzip and for HEAD requests do.
	if response, err := echo.UnwrapResponse(original); err == nil {
		response.Before(begin) // for the error handler
	}
	w := &statusWriter{ResponseWriter: original, begin: begin, status: httpfront.StatusUnknown}
	c.SetResponse(w)
	return func() int {
		if c.Response() == w {
			c.SetResponse(original)
		}
		return w.status
	}
}

// A statusWriter records the status of a response.
type statusWriter struct {
	http.ResponseWriter
	begin  func()
	status int
}

func (w *statusWriter) record(status int) {
	if w.status == httpfront.StatusUnknown {
		w.status = status
		w.begin()
	}
}

// implicitStatus returns the status of a response that begins without a call of WriteHeader.
func (w *statusWriter) implicitStatus() int {
	_, status := echo.ResolveResponseStatus(w.ResponseWriter, nil)
	return status
}

func (w *statusWriter) WriteHeader(status int) {
	if status >= http.StatusOK || status == http.StatusSwitchingProtocols {
		w.record(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *statusWriter) Write(b []byte) (int, error) {
	w.record(w.implicitStatus())
	return w.ResponseWriter.Write(b)
}

// Flush and Hijack are for handlers that use a type assertion instead of an [http.ResponseController].
func (w *statusWriter) Flush() { _ = w.FlushError() }

func (w *statusWriter) FlushError() error {
	w.record(w.implicitStatus())
	return http.NewResponseController(w.ResponseWriter).Flush()
}

func (w *statusWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(w.ResponseWriter).Hijack()
}

func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
