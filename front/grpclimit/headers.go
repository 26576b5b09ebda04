package grpclimit

import (
	"context"
	"maps"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/front/nested"
)

// The rate limit headers of an allowed call are held back until its response begins.
//
// They cannot be set earlier. A client does not retry a call once it has received header metadata, and gRPC
// sends any such metadata that is set, even if the call fails before its first message. Nor can the interceptor
// wrap the stream behind [grpc.SendHeader], because [grpc.SetSendCompressor] accepts only the server's own.

func metadataOf(h http.Header) metadata.MD {
	md := make(metadata.MD, len(h))
	for name, values := range h {
		if len(values) > 0 && name != nested.Carrier {
			md[strings.ToLower(name)] = values
		}
	}
	return md
}

// beginResponse sets the headers for a call that is about to send header metadata.
func (c *call) beginResponse() { c.sendHeadersOnce(setHeader) }

// end sets the headers if the response has not begun. It adds no header metadata to a call that has none.
func (c *call) end() {
	if hasHeader(c.ctx) {
		c.sendHeadersOnce(setHeader)
	} else {
		c.sendHeadersOnce(setTrailer)
	}
}

func (c *call) sendHeadersOnce(send func(context.Context, metadata.MD)) {
	c.headersSent.Do(func() {
		d := c.latest.Load()
		if len(d.header) > 0 && !d.isDenial() { // a denial has set the trailer
			send(c.ctx, metadataOf(d.header))
		}
	})
}

// setHeader uses the trailer if the handler has already sent the header with [grpc.SendHeader].
func setHeader(ctx context.Context, md metadata.MD) {
	if err := grpc.SetHeader(ctx, md); err != nil {
		setTrailer(ctx, md)
	}
}

// setTrailer leaves the trailer alone if it describes another limit, such as a backend's that has denied the call.
func setTrailer(ctx context.Context, md metadata.MD) {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(outgoing)
	if ok && len(stream.Trailer()["ratelimit-policy"]) > 0 {
		return
	}
	_ = grpc.SetTrailer(ctx, md) // fails only if the call has ended
}

func hasHeader(ctx context.Context) bool {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(outgoing)
	if !ok {
		return false
	}
	header, _ := stream.Header()
	return len(header) > 0
}

// withoutLimitHeaders drops the metadata that would repeat the call's rate limit headers, such as a backend's that a
// proxy passes on.
func (c *call) withoutLimitHeaders(md metadata.MD) metadata.MD {
	if len(c.latest.Load().header) == 0 {
		return md
	}
	md = maps.Clone(md)
	maps.DeleteFunc(md, func(key string, _ []string) bool { return limitheaders.Includes(key) })
	return md
}
