package limiter

import (
	"context"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/front/grpclimit"
)

// Unary returns a gRPC interceptor that does for unary calls what [Policy.Handler] does for HTTP requests. A denied
// call ends with RESOURCE_EXHAUSTED; see [grpclimit] for its details and headers.
//
//	grpc.NewServer(grpc.ChainUnaryInterceptor(api.Unary(), auth, orders.Unary("/shop.Orders/Create")))
//
// Without arguments, the interceptor limits all calls except health checks. Otherwise it limits only the given methods,
// such as "/shop.Orders/Create", and services, such as "shop.Orders". Unary panics if a name is malformed. It logs a
// warning if the program's protobuf files do not declare a name.
//
// An option such as [By] gets a request that has the call's context, its metadata as headers, and its method as the path.
// [RefundIf] gets the HTTP status of the call's code, and [Denied] has no effect. A handler reports its cost with
// [ReportCost].
func (p *Policy) Unary(methods ...string) grpc.UnaryServerInterceptor {
	selected := p.selectMethods(methods)
	limited, _ := grpclimit.Interceptors(p.Config())
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		if !selected.contains(info.FullMethod) {
			return handler(ctx, request)
		}
		return limited(ctx, request, info, handler)
	}
}

// Stream is like [Policy.Unary] for streams. A stream counts once when it is opened, and with [AtOnce] it keeps its slot
// until it ends. To limit its messages, call [Policy.Allow] or [Policy.Wait] for each message.
func (p *Policy) Stream(methods ...string) grpc.StreamServerInterceptor {
	selected := p.selectMethods(methods)
	_, limited := grpclimit.Interceptors(p.Config())
	return func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		if !selected.contains(info.FullMethod) {
			return handler(server, stream)
		}
		return limited(server, stream, info, handler)
	}
}
