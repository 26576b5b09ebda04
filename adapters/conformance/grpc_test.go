package conformance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front/grpclimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limiter"
)

func grpcFramework(name string, streaming bool) framework {
	valueOf := func(r *http.Request, key string) string {
		return strings.Join(metadata.ValueFromIncomingContext(r.Context(), key), "")
	}
	return framework{
		name: name, rpc: true, keepsHandlersHeaders: !streaming,
		serve: func(t *testing.T, h handler, limits ...httpfront.Config) string {
			mux := http.NewServeMux()
			mux.Handle(route, grpcGateway{listenGRPC(t, grpcServer(h, streaming, limits))})
			return listen(t, mux)
		},
		by: func(h string) limiter.Option {
			return limiter.By(func(r *http.Request) string { return valueOf(r, h) })
		},
		skip: func(h string) limiter.Option {
			return limiter.Skip(func(r *http.Request) bool { return valueOf(r, h) != "" })
		},
	}
}

// grpcServer returns a server with the one method route, behind the interceptors that Policy.Unary and Policy.Stream use.
func grpcServer(h handler, streaming bool, limits []httpfront.Config) *grpc.Server {
	options := []grpc.ServerOption{
		grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (_ any, err error) {
			defer handleGRPCError(&err)
			return next(ctx, request)
		}),
		grpc.StreamInterceptor(func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
			defer handleGRPCError(&err)
			return next(server, stream)
		}),
	}
	for _, cfg := range limits {
		unary, stream := grpclimit.Interceptors(cfg)
		options = append(options, grpc.ChainUnaryInterceptor(unary), grpc.ChainStreamInterceptor(stream))
	}
	service := grpc.ServiceDesc{ServiceName: "test.Service"}
	if streaming {
		service.Streams = []grpc.StreamDesc{{StreamName: "Login", Handler: h.serveStream, ServerStreams: true}}
	} else {
		service.Methods = []grpc.MethodDesc{{MethodName: "Login", Handler: h.serveUnary}}
	}
	server := grpc.NewServer(options...)
	server.RegisterService(&service, nil)
	return server
}

// handleGRPCError is the application's error handler and recovery.
func handleGRPCError(err *error) {
	if recover() != nil {
		*err = statusError(http.StatusInternalServerError)
	}
	if httpStatus, ok := errors.AsType[statusError](*err); ok {
		*err = grpcError(int(httpStatus))
	}
}

func grpcError(httpStatus int) error {
	return status.Error(codes.Code(connect.CodeOf(connectError(httpStatus))), http.StatusText(httpStatus))
}

func (h handler) serveUnary(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) { //nolint:revive // a grpc.MethodHandler
	message := new(text)
	if err := decode(message); err != nil {
		return nil, err
	}
	return intercept(ctx, message, &grpc.UnaryServerInfo{FullMethod: route}, func(ctx context.Context, _ any) (any, error) {
		return message, h.handleGRPC(ctx, message, func(md metadata.MD) error { return grpc.SetHeader(ctx, md) })
	})
}

func (h handler) serveStream(_ any, stream grpc.ServerStream) error {
	message := new(text)
	if err := stream.RecvMsg(message); err != nil {
		return err
	}
	if err := h.handleGRPC(stream.Context(), message, stream.SetHeader); err != nil {
		return err
	}
	return stream.SendMsg(message)
}

func (h handler) handleGRPC(ctx context.Context, message *text, setHeader func(metadata.MD) error) error {
	httpStatus, err := h(call{
		body:      message.GetValue(),
		header:    func(name string) string { return strings.Join(metadata.ValueFromIncomingContext(ctx, name), "") },
		addHeader: func(name, value string) { setHeader(metadata.Pairs(name, value)) },
		spent:     func(n int64) { grpclimit.Spent(ctx, n) },
	})
	if err == nil && httpStatus != http.StatusOK {
		return grpcError(httpStatus)
	}
	return err
}

func listenGRPC(t *testing.T, server *grpc.Server) *grpc.ClientConn {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// grpcGateway turns the suite's HTTP requests into gRPC calls, and the calls' metadata into headers.
type grpcGateway struct{ conn *grpc.ClientConn }

func (g grpcGateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	outgoing := metadata.MD{}
	for name, values := range r.Header {
		outgoing.Append(name, values...)
	}
	var header, trailer metadata.MD
	reply := new(text)
	ctx := metadata.NewOutgoingContext(r.Context(), outgoing)
	err := g.conn.Invoke(ctx, route, &text{Value: string(body)}, reply, grpc.Header(&header), grpc.Trailer(&trailer))

	for name, values := range metadata.Join(header, trailer) {
		w.Header()[http.CanonicalHeaderKey(name)] = values
	}
	w.Header().Del("Grpc-Status-Details-Bin") // it is not text
	w.Header().Set("Content-Type", "application/json")
	if err == nil {
		fmt.Fprint(w, reply.GetValue())
		return
	}
	code := status.Code(err)
	w.WriteHeader(httpStatusOf(code))
	json.NewEncoder(w).Encode(map[string]string{"code": connect.Code(code).String(), "message": status.Convert(err).Message()})
}

func httpStatusOf(code codes.Code) int {
	switch code {
	case codes.Unauthenticated:
		return http.StatusUnauthorized
	case codes.ResourceExhausted:
		return http.StatusTooManyRequests
	case codes.Internal:
		return http.StatusInternalServerError
	default:
		return http.StatusBadGateway
	}
}
