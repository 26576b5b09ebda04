package httpfront

import (
	"bufio"
	"net"
	"net/http"
)

// flusher adds [http.Flusher] to a responseWriter.
type flusher struct{ w *responseWriter }

func (f flusher) Flush() { _ = f.w.FlushError() }

// hijacker adds [http.Hijacker] to a responseWriter.
type hijacker struct{ w *responseWriter }

func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) { return h.w.hijack() }

// closeNotifier is [http.CloseNotifier], which is deprecated, but which routers such as Gin still require.
type closeNotifier interface{ CloseNotify() <-chan bool }

// capabilities is a set of the optional interfaces that handlers test for to find out what a connection can do.
type capabilities uint8

const (
	flushes capabilities = 1 << iota
	hijacks
	pushes
	notifies
)

// wrappedCapabilities returns whether w, or a writer that it wraps, flushes and hijacks. [http.ResponseController]
// searches the same way.
func wrappedCapabilities(w http.ResponseWriter) capabilities {
	var has capabilities
	for {
		if _, ok := w.(http.Flusher); ok {
			has |= flushes
		}
		if _, ok := w.(http.Hijacker); ok {
			has |= hijacks
		}
		if has == flushes|hijacks {
			return has
		}
		wrapper, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			return has
		}
		w = wrapper.Unwrap()
	}
}

// withOptionalInterfaces returns w with the capabilities of the writer that it wraps, and no others. For example, a
// handler must not find an [http.Hijacker] on HTTP/2.
//
// felixge/httpsnoop cannot do this, because it inspects only the outermost writer. Behind a wrapper that has only
// Unwrap, [http.ResponseController] would flush or hijack without us, and the headers of the limits could be lost.
func (w *responseWriter) withOptionalInterfaces() http.ResponseWriter {
	has := wrappedCapabilities(w.inner)
	pusher, ok := w.inner.(http.Pusher)
	if ok {
		has |= pushes
	}
	notifier, ok := w.inner.(closeNotifier)
	if ok {
		has |= notifies
	}
	return w.with(has, pusher, notifier)
}

// with has a case for each set, because Go cannot add methods to a value at run time.
func (w *responseWriter) with(has capabilities, pusher http.Pusher, notifier closeNotifier) http.ResponseWriter {
	switch has {
	case flushes:
		return struct {
			*responseWriter
			flusher
		}{w, flusher{w}}
	case hijacks:
		return struct {
			*responseWriter
			hijacker
		}{w, hijacker{w}}
	case flushes | hijacks:
		return struct {
			*responseWriter
			flusher
			hijacker
		}{w, flusher{w}, hijacker{w}}
	case pushes:
		return struct {
			*responseWriter
			http.Pusher
		}{w, pusher}
	case flushes | pushes:
		return struct {
			*responseWriter
			flusher
			http.Pusher
		}{w, flusher{w}, pusher}
	case hijacks | pushes:
		return struct {
			*responseWriter
			hijacker
			http.Pusher
		}{w, hijacker{w}, pusher}
	case flushes | hijacks | pushes:
		return struct {
			*responseWriter
			flusher
			hijacker
			http.Pusher
		}{w, flusher{w}, hijacker{w}, pusher}
	case notifies:
		return struct {
			*responseWriter
			closeNotifier
		}{w, notifier}
	case flushes | notifies:
		return struct {
			*responseWriter
			flusher
			closeNotifier
		}{w, flusher{w}, notifier}
	case hijacks | notifies:
		return struct {
			*responseWriter
			hijacker
			closeNotifier
		}{w, hijacker{w}, notifier}
	case flushes | hijacks | notifies:
		return struct {
			*responseWriter
			flusher
			hijacker
			closeNotifier
		}{w, flusher{w}, hijacker{w}, notifier}
	case pushes | notifies:
		return struct {
			*responseWriter
			http.Pusher
			closeNotifier
		}{w, pusher, notifier}
	case flushes | pushes | notifies:
		return struct {
			*responseWriter
			flusher
			http.Pusher
			closeNotifier
		}{w, flusher{w}, pusher, notifier}
	case hijacks | pushes | notifies:
		return struct {
			*responseWriter
			hijacker
			http.Pusher
			closeNotifier
		}{w, hijacker{w}, pusher, notifier}
	case flushes | hijacks | pushes | notifies:
		return struct {
			*responseWriter
			flusher
			hijacker
			http.Pusher
			closeNotifier
		}{w, flusher{w}, hijacker{w}, pusher, notifier}
	}
	return w
}
