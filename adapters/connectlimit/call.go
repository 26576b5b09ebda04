package connectlimit

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"connectrpc.com/connect"
)

// Call describes a call that is about to be checked.
type Call struct {
	Spec    connect.Spec
	Peer    connect.Peer
	Header  http.Header
	Message any // the request of a unary call; nil for a stream
}

type callKey struct{}

// CallOf returns the call of a request that was passed to the Request function of an httpfront.Config. For
// any other request, it returns the zero Call.
func CallOf(r *http.Request) Call {
	call, _ := r.Context().Value(callKey{}).(Call)
	return call
}

// request returns the HTTP request that carries the call. Its method is always POST, because a client could
// otherwise evade a rule by calling the procedure with GET.
func (c Call) request(ctx context.Context) *http.Request {
	r := http.Request{
		Method:     http.MethodPost,
		URL:        &url.URL{Path: c.Spec.Procedure, RawQuery: c.Peer.Query.Encode()},
		Header:     c.Header,
		Body:       http.NoBody,
		Host:       c.Header.Get("Host"),
		RemoteAddr: c.Peer.Addr,
	}
	return r.WithContext(ctx)
}

// withoutDeadline ends with the call, but does not say when. The client chooses the deadline, and with a
// short one it could have on_failure or FailOpen answer in place of its limit.
type withoutDeadline struct{ context.Context }

func (withoutDeadline) Deadline() (time.Time, bool) { return time.Time{}, false }

// WithHiddenDeadline lets httpfront deny a call whose turn would come after its deadline.
func (c withoutDeadline) WithHiddenDeadline() context.Context { return c.Context }
