package httpfront

import (
	"context"
	"io"
	"math"
	"net/http"
	"reflect"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/ringlimit/ringlimit/internal/front/gate"
)

// requestCopy gives a handler a request with another context, body or header map.
//
// Handlers write to their request, and the code around them relies on that. A ServeMux sets Pattern and the
// path values for an access log, and the server deletes the temporary files in MultipartForm. requestCopy
// therefore carries the handler's changes back to the original. It cannot change the original instead: the
// server acts on the type of its body, and other goroutines may be reading it.
type requestCopy struct {
	request  http.Request // for the handler
	original *http.Request

	// The replacements, and what they replace. They are nil if nothing is replaced.
	ctx, originalCtx context.Context
	body             io.ReadCloser
	originalHeader   http.Header

	watched watchedBody

	mu        sync.Mutex   // another goroutine may reach the end of the body during publish
	published http.Request // request, as of the last call of publish
}

func newRequestCopy(r *http.Request) *requestCopy {
	return &requestCopy{request: *r, original: r}
}

// setContext replaces the context. ctx must be a pointer.
func (c *requestCopy) setContext(ctx context.Context) {
	c.ctx = ctx
	c.originalCtx = c.request.Context()
	c.request = *c.request.WithContext(ctx)
}

// hideHeader removes a header from the copy. name must be in canonical form.
func (c *requestCopy) hideHeader(name string) {
	if c.request.Header[name] == nil {
		return
	}
	c.originalHeader = c.request.Header
	c.request.Header = c.request.Header.Clone()
	delete(c.request.Header, name)
}

// watchBody makes c.watched record whether the body can be read.
func (c *requestCopy) watchBody() {
	if !gate.HasBody(&c.request) {
		return
	}
	c.watched.ReadCloser = c.request.Body
	if c.mayGainTrailer() {
		c.watched.trailerOf = c
	}
	c.body = &c.watched
	if isMaxBytesReader(c.request.Body) { // ParseForm reads at most 10 MB from any other type
		c.body = http.MaxBytesReader(nil, c.body, math.MaxInt64)
	}
	c.request.Body = c.body
}

// mayGainTrailer reports whether the server may set the original's Trailer field at the end of the body. It
// does that for trailers that an HTTP/1 client has not announced.
func (c *requestCopy) mayGainTrailer() bool {
	return c.request.ProtoMajor == 1 && c.request.ContentLength < 0 && c.request.Trailer == nil
}

func (c *requestCopy) adoptTrailer() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.original.Trailer != nil && c.request.Trailer == nil {
		c.request.Trailer = c.original.Trailer
	}
}

// handOut returns the request for the handler. Nothing may be replaced afterward.
func (c *requestCopy) handOut() *http.Request {
	c.published = c.request
	return &c.request
}

// publish writes the handler's changes to the original. If there are none, it does not write at all, so that
// callers can share a request among goroutines.
func (c *requestCopy) publish() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if sameFields(&c.request, &c.published) {
		return
	}
	c.published = c.request
	changed := c.request
	if c.ctx != nil && changed.Context() == c.ctx {
		changed = *changed.WithContext(c.originalCtx)
	}
	if c.body != nil && changed.Body == c.body {
		changed.Body = c.watched.ReadCloser
	}
	if c.originalHeader != nil {
		changed.Header = c.originalHeader
	}
	if changed.Trailer == nil {
		changed.Trailer = c.original.Trailer
	}
	*c.original = changed
}

// sameFields reports whether b is an unchanged copy of a. It compares their memory, because the path values are in
// unexported fields, and reflection would cost as much as a check.
func sameFields(a, b *http.Request) bool {
	type memory = [unsafe.Sizeof(http.Request{})]byte
	return *(*memory)(unsafe.Pointer(a)) == *(*memory)(unsafe.Pointer(b))
}

// watchedBody records whether a request's body could not be read.
type watchedBody struct {
	io.ReadCloser
	broken    atomic.Bool
	trailerOf *requestCopy // if not nil, it gets the original's trailer at the end of the body
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF && b.trailerOf != nil {
		b.trailerOf.adoptTrailer()
	}
	if err != nil && err != io.EOF && err != http.ErrBodyReadAfterClose {
		b.broken.Store(true)
	}
	return n, err
}

var maxBytesReaderType = reflect.TypeOf(http.MaxBytesReader(nil, nil, 0))

// isMaxBytesReader reports whether body is a result of [http.MaxBytesReader].
func isMaxBytesReader(body io.ReadCloser) bool { return reflect.TypeOf(body) == maxBytesReaderType }
