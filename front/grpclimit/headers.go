package grpclimit

import (
	"context"
	"maps"
	"net/http"
	"strings"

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

// setHeaderOnce sets the headers of the limits, unless an earlier interceptor has. gRPC would send both.
func setHeaderOnce(ctx context.Context, md metadata.MD) {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(outgoing)
	if ok {
		earlier, _ := stream.Header()
		if len(earlier["ratelimit-policy"]) > 0 {
			return
		}
		maps.DeleteFunc(md, func(key string, _ []string) bool { return len(earlier[key]) > 0 })
	}
	_ = grpc.SetHeader(ctx, md)
}

// limitedStream drops header metadata that would repeat the headers of the limits, such as a backend's that a proxy
// passes on.
type limitedStream struct{ grpc.ServerStream }

func (s limitedStream) SetHeader(md metadata.MD) error {
	return s.ServerStream.SetHeader(withoutLimitHeaders(md))
}

func (s limitedStream) SendHeader(md metadata.MD) error {
	return s.ServerStream.SendHeader(withoutLimitHeaders(md))
}

func withoutLimitHeaders(md metadata.MD) metadata.MD {
	md = maps.Clone(md)
	maps.DeleteFunc(md, func(key string, _ []string) bool { return front.IsLimitHeader(key) })
	return md
}
