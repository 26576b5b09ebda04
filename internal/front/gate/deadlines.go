package gate

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"time"
)

// deadlineHider is a context that hides its deadline from the Checker, as that of the gRPC interceptors does.
type deadlineHider interface {
	WithHiddenDeadline() context.Context
}

// WithCallersDeadline returns a context that tells how long the caller will wait.
func WithCallersDeadline(ctx context.Context) context.Context {
	if hider, ok := ctx.(deadlineHider); ok {
		return hider.WithHiddenDeadline()
	}
	return ctx
}

// extendDeadlines moves the server's deadlines for a request that is about to wait for d, so that the wait
// does not use them up. Otherwise the handler could fail to read the body, or the client could get an empty
// response.
func extendDeadlines(w http.ResponseWriter, r *http.Request, d time.Duration) error {
	server, ok := r.Context().Value(http.ServerContextKey).(*http.Server)
	if !ok {
		return nil
	}
	controller := http.NewResponseController(w)
	turn := time.Now().Add(d)
	var err error
	if server.WriteTimeout > 0 {
		err = controller.SetWriteDeadline(turn.Add(server.WriteTimeout))
	}
	if err == nil && server.ReadTimeout > 0 && mayMoveReadDeadline(r) {
		err = controller.SetReadDeadline(turn.Add(server.ReadTimeout))
	}
	if errors.Is(err, http.ErrNotSupported) {
		return nil
	}
	return err
}

// mayMoveReadDeadline reports whether a read deadline would apply only to the request's body. Once an HTTP/1
// body has been read, the server removes its deadline, and a new one would cancel the request's context.
// Code that reads a body before the handler either leaves a form behind, or replaces the body by its own.
func mayMoveReadDeadline(r *http.Request) bool {
	if !HasBody(r) {
		return false
	}
	if r.ProtoMajor > 1 {
		return true
	}
	body := reflect.TypeOf(r.Body)
	fromServer := body.Kind() == reflect.Pointer && body.Elem().PkgPath() == "net/http"
	return fromServer && r.PostForm == nil
}
