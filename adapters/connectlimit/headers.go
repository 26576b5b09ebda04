package connectlimit

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"sync/atomic"

	"connectrpc.com/connect"

	"github.com/ringlimit/ringlimit/front"
)

// limitHeaders collects the headers of all limits of a call. The outermost interceptor sends them.
type limitHeaders struct {
	http.ResponseWriter // nil: an exchange only sets headers
	header              http.Header
	procedure           string
	protocol            string
}

type limitHeadersKey struct{}

// withLimitHeaders returns the headers that an outer interceptor has put into ctx, or else new ones.
func withLimitHeaders(ctx context.Context, call Call) (_ context.Context, h *limitHeaders, outermost bool) {
	h, ok := ctx.Value(limitHeadersKey{}).(*limitHeaders)
	if ok && h.procedure == call.Spec.Procedure {
		return ctx, h, false
	}
	h = &limitHeaders{header: http.Header{}, procedure: call.Spec.Procedure, protocol: call.Peer.Protocol}
	return context.WithValue(ctx, limitHeadersKey{}, h), h, true
}

func (h *limitHeaders) Header() http.Header { return h.header }

// metadata is the headers and trailers of a response.
type metadata struct{ header, trailer http.Header }

func unaryMetadata(ctx context.Context) metadata {
	info, ok := connect.CallInfoForHandlerContext(ctx)
	if !ok { // a test calls the interceptor without a handler
		return metadata{http.Header{}, http.Header{}}
	}
	return metadata{info.ResponseHeader(), info.ResponseTrailer()}
}

// send adds the headers to a response that has not begun. A failed gRPC call gets them as trailers, because
// clients do not retry a call that has sent headers.
func (h *limitHeaders) send(m metadata, err error) {
	to := m.header
	if err != nil && h.protocol != connect.ProtocolConnect {
		to = m.trailer
	}
	h.removeOthers(m.header)
	delete(h.header, "Cache-Control") // a denial sets it for plain HTTP
	maps.Copy(to, h.header)
}

func (h *limitHeaders) sendWithUnary(m metadata, response connect.AnyResponse, err error) {
	if err == nil && response != nil {
		h.removeOthers(response.Header())
	}
	h.send(m, err)
}

// removeOthers removes the rate limit headers that a handler has set, if we have any.
func (h *limitHeaders) removeOthers(header http.Header) {
	if h.header["Ratelimit-Policy"] != nil {
		maps.DeleteFunc(header, func(name string, _ []string) bool { return front.IsLimitHeader(name) })
	}
}

// stream sends the headers before the first message, and notices if the client breaks the stream.
type stream struct {
	connect.StreamingHandlerConn
	unsent *limitHeaders // nil if they are sent, or an outer interceptor sends them
	broken atomic.Bool
}

func (s *stream) sendLimitHeaders(err error) {
	if s.unsent != nil {
		s.unsent.send(metadata{s.ResponseHeader(), s.ResponseTrailer()}, err)
		s.unsent = nil
	}
}

func (s *stream) Send(message any) error {
	s.sendLimitHeaders(nil)
	return s.StreamingHandlerConn.Send(message)
}

func (s *stream) Receive(message any) error {
	err := s.StreamingHandlerConn.Receive(message)
	if err != nil && !errors.Is(err, io.EOF) {
		s.broken.Store(true)
	}
	return err
}
