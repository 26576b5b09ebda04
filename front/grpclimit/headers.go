package grpclimit

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/front"
)

func metadataOf(h http.Header) metadata.MD {
	md := make(metadata.MD, len(h))
	for name, values := range h {
		md[strings.ToLower(name)] = values
	}
	return md
}

// limitHeaders holds the rate limit headers of an allowed call until its response begins.
//
// They cannot be set earlier. A client does not retry a call once it has received header metadata, and gRPC
// sends any such metadata that is set, even if the call fails before its first message. Nor can the interceptor
// wrap the stream behind [grpc.SendHeader], because [grpc.SetSendCompressor] accepts only the server's own.
type limitHeaders struct {
	ctx  context.Context
	md   metadata.MD
	once sync.Once
}

// holdBack returns the headers to set later. They are nil if there are none, or if an earlier interceptor has
// its own. gRPC would send both.
func (c *call) holdBack(ctx context.Context, h http.Header) *limitHeaders {
	if len(h) == 0 || c.hasHeaders.Swap(true) {
		return nil
	}
	c.headers.ctx = ctx
	c.headers.md = metadataOf(h)
	return &c.headers
}

// beginResponse sets the headers for a call that is about to send header metadata.
func (h *limitHeaders) beginResponse() { h.once.Do(h.setHeader) }

// endCall sets the headers if the response has not begun. It adds no header metadata to a call that has none.
func (h *limitHeaders) endCall() {
	h.once.Do(func() {
		if hasHeader(h.ctx) {
			h.setHeader()
		} else {
			h.setTrailer()
		}
	})
}

// setHeader uses the trailer if the handler has already sent the header with [grpc.SendHeader].
func (h *limitHeaders) setHeader() {
	if err := grpc.SetHeader(h.ctx, h.md); err != nil {
		h.setTrailer()
	}
}

// setTrailer leaves the trailer alone if it describes another limit, such as one that has denied the call.
func (h *limitHeaders) setTrailer() {
	stream, ok := grpc.ServerTransportStreamFromContext(h.ctx).(outgoing)
	if ok && len(stream.Trailer()["ratelimit-policy"]) > 0 {
		return
	}
	_ = grpc.SetTrailer(h.ctx, h.md) // fails only if the call has ended
}

func hasHeader(ctx context.Context) bool {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(outgoing)
	if !ok {
		return false
	}
	header, _ := stream.Header()
	return len(header) > 0
}

// limitedStream adds the rate limit headers when the response begins. It drops header metadata that would
// repeat them, such as a backend's that a proxy passes on.
type limitedStream struct {
	grpc.ServerStream
	headers *limitHeaders
}

func (s limitedStream) SetHeader(md metadata.MD) error {
	err := s.ServerStream.SetHeader(withoutLimitHeaders(md))
	if err == nil && len(md) > 0 {
		s.headers.beginResponse()
	}
	return err
}

func (s limitedStream) SendHeader(md metadata.MD) error {
	s.headers.beginResponse()
	return s.ServerStream.SendHeader(withoutLimitHeaders(md))
}

func (s limitedStream) SendMsg(m any) error {
	s.headers.beginResponse()
	return s.ServerStream.SendMsg(m)
}

func withoutLimitHeaders(md metadata.MD) metadata.MD {
	md = maps.Clone(md)
	maps.DeleteFunc(md, func(key string, _ []string) bool { return front.IsLimitHeader(key) })
	return md
}
