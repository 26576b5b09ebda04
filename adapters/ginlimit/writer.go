package ginlimit

import (
	"bufio"
	"net"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// writer restores the rate limit headers just before the response begins.
type writer struct {
	gin.ResponseWriter
	exchange *httpfront.Exchange

	statusSet    bool
	hijacked     bool
	endsExchange bool // the handlers have returned, and an outer middleware is expected to write the response
}

// chosenStatus returns the status that the handlers have chosen. Gin reports 200 even if they have not.
func (w *writer) chosenStatus() int {
	switch {
	case w.statusSet || w.Status() != http.StatusOK:
		return w.Status()
	case w.Written() && !w.hijacked:
		return http.StatusOK
	}
	return httpfront.StatusUnknown
}

func (w *writer) beginResponse() {
	if w.Written() {
		return
	}
	w.exchange.RestoreHeaders()
	if w.endsExchange {
		w.exchange.End(w.Status())
	}
}

// WriteHeader only records the status in Gin, and a later call can replace it.
func (w *writer) WriteHeader(status int) {
	w.statusSet = w.statusSet || status > 0
	w.ResponseWriter.WriteHeader(status)
}

func (w *writer) WriteHeaderNow() {
	w.beginResponse()
	w.ResponseWriter.WriteHeaderNow()
}

func (w *writer) Write(body []byte) (int, error) {
	w.beginResponse()
	return w.ResponseWriter.Write(body)
}

func (w *writer) WriteString(body string) (int, error) {
	w.beginResponse()
	return w.ResponseWriter.WriteString(body)
}

func (w *writer) Flush() {
	w.beginResponse()
	w.ResponseWriter.Flush()
}

func (w *writer) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	w.exchange.RestoreHeaders()
	w.hijacked = true
	return w.ResponseWriter.Hijack()
}

// Unwrap lets [http.ResponseController] set deadlines.
func (w *writer) Unwrap() http.ResponseWriter { return w.ResponseWriter }
