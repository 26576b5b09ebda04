package grpclimit

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/internal/front/nested"
)

// Spent tells the interceptor that the total cost of a call is n. The cost applies to limits with an
// estimate. The context must be that of the handler or its stream, or be derived from it. The last
// call before the handler returns wins. Spent does nothing if n is negative or the call holds nothing.
// It may be called from any goroutine.
func Spent(ctx context.Context, n int64) { nested.ReportCost(ctx, n) }

// costKey is the key of the metadata in which a handler reports its cost. It is empty if there is none.
type costKey string

// hide removes the key from the incoming metadata, because a handler might echo it.
func (k costKey) hide(ctx context.Context) context.Context {
	if k == "" || metadata.ValueFromIncomingContext(ctx, string(k)) == nil {
		return ctx
	}
	md, _ := metadata.FromIncomingContext(ctx)
	md.Delete(string(k))
	return metadata.NewIncomingContext(ctx, md)
}

// outgoing is what the streams of a grpc.Server have besides grpc.ServerTransportStream. A wrapper that noted what is
// set would break grpc.SetSendCompressor, which wants the server's own stream.
type outgoing interface {
	Header() (metadata.MD, error)
	Trailer() metadata.MD
}

// sent returns the values of the key in the response: those of the header, then those of the trailer.
func (k costKey) sent(ctx context.Context) []string {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(outgoing)
	if !ok || k == "" {
		return nil
	}
	header, _ := stream.Header()
	return append(header[string(k)], stream.Trailer()[string(k)]...)
}
