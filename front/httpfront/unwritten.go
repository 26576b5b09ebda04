package httpfront

import (
	"net/http"
	"runtime"
	"slices"
	"strings"
)

// A handler that writes nothing, such as a login that only sets a cookie, usually means status 200. But the code around
// the middleware may still answer, for example with 401 for an error that the handler has passed to it. No writer sees
// that happen, and refunding such a request would allow any number of failed logins. So the status is known only if
// all callers of the middleware are known never to answer a request that they have passed on.

// isPassive reports whether a function belongs to net/http, to a router for it, or to this middleware.
func isPassive(function string) bool {
	return hasAnyPrefix(function,
		"net/http.",
		"github.com/go-chi/chi/",
		"github.com/gorilla/mux.",
		"github.com/ringlimit/ringlimit/front/httpfront.(*Limiter).",
		"github.com/ringlimit/ringlimit/front/httpfront.(*Exchange).",
		"github.com/ringlimit/ringlimit/front/httpfront.limitedHandler.",
	)
}

func hasAnyPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}

// nobodyElseAnswers reports whether all handlers in the call stack are passive, or have one of the given prefixes.
func nobodyElseAnswers(passive []string) bool {
	var callers [128]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	inUnknownCode := false
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		switch name := frame.Function; {
		case inUnknownCode && strings.HasSuffix(name, ".ServeHTTP"):
			return false // the unknown code is a handler
		case name == "net/http.serverHandler.ServeHTTP":
			return true
		case name == "testing.tRunner" || name == "runtime.main":
			return true // there is no server, and the unknown code has made the request
		case isPassive(name) || hasAnyPrefix(name, passive...):
		case strings.HasSuffix(name, ".ServeHTTP"):
			return false
		default:
			inUnknownCode = true
		}
	}
	return false
}

// unwrittenStatus returns the status of a response that the handler has not written, or StatusUnknown.
func (l *Limiter) unwrittenStatus(passive ...string) int {
	if nobodyElseAnswers(passive) {
		return http.StatusOK
	}
	l.unwrittenLogged.Do(func() {
		l.gate.Logger.Warn("RefundIf was not called, because the handler wrote no response and an outer middleware may " +
			"still write one; if the request has succeeded, make the handler write its status")
	})
	return StatusUnknown
}

// UnwrittenStatus returns the status to pass to [Exchange.End] if the handler has neither written a response nor
// reported an error. That is 200 if no outer middleware can still answer, and otherwise [StatusUnknown].
//
// Call it after Returned, in the handler's goroutine. passive lists the beginnings of the names of the framework's and
// the adapter's functions, such as "example.com/router.". Any other middleware is assumed to be able to answer.
func (x *Exchange) UnwrittenStatus(passive ...string) int {
	if !x.NeedsStatus() {
		return StatusUnknown
	}
	return x.limiter.unwrittenStatus(passive...)
}
