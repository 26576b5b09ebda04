package grpclimit

import (
	"context"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/front/internal/spent"
	"github.com/ringlimit/ringlimit/internal/base/logqueue"
	"github.com/ringlimit/ringlimit/limit"
)

// Spent tells the interceptor that the total cost of a call is n. The cost applies to rules with an
// estimate. The context must be that of the handler or its stream, or be derived from it. The last
// call before the handler returns wins. Spent does nothing if n is negative or the call holds nothing.
// It may be called from any goroutine.
func Spent(ctx context.Context, n int64) { spent.Tell(ctx, n) }

// costs finds out what calls have cost.
type costs struct {
	key  string // of the metadata; empty: there is none
	warn func() // of a value that is no cost
}

func (c Config) costs() costs {
	log := logqueue.WrapUnflushed(c.Logger)
	return costs{strings.ToLower(c.CostHeader), sync.OnceFunc(func() { log.Warn(spent.Unusable, "header", c.CostHeader) })}
}

// holding returns the context for the handler of a call that holds something, and what to call after the handler.
func (c costs) holding(ctx context.Context, hold *limit.Hold) (_ context.Context, settle func()) {
	if c.key != "" && metadata.ValueFromIncomingContext(ctx, c.key) != nil { // a handler might echo it
		md, _ := metadata.FromIncomingContext(ctx)
		md.Delete(c.key)
		ctx = metadata.NewIncomingContext(ctx, md)
	}
	ctx, told := spent.With(ctx)
	before := len(c.sent(ctx)) // set by others than the handler
	return ctx, func() {
		values := c.sent(ctx)
		if len(values) == before {
			values = nil
		}
		cost, usable := told.Units(values)
		if hold.Settle(cost); !usable {
			c.warn()
		}
	}
}

// outgoing is what the streams of a grpc.Server have besides grpc.ServerTransportStream. A wrapper that noted what is
// set would break grpc.SetSendCompressor, which wants the server's own stream.
type outgoing interface {
	Header() (metadata.MD, error)
	Trailer() metadata.MD
}

// sent returns the values of the key in the response: those of the header, then those of the trailer.
func (c costs) sent(ctx context.Context) []string {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(outgoing)
	if !ok || c.key == "" {
		return nil
	}
	header, _ := stream.Header()
	return append(header[c.key], stream.Trailer()[c.key]...)
}

// streamWith is a stream with another context.
type streamWith struct {
	grpc.ServerStream
	ctx context.Context
}

func (s streamWith) Context() context.Context { return s.ctx }
