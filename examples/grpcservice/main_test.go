package main

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func connect(t *testing.T) *grpc.ClientConn {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := newServer(limiter.New(ringlimittest.New(nil)))
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func withToken(t *testing.T, token string) context.Context {
	return metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+token)
}

// expectCode makes a call several times.
func expectCode[Request, Response any](ctx context.Context, t *testing.T, times int, want codes.Code,
	call func(context.Context, *Request, ...grpc.CallOption) (Response, error),
) {
	t.Helper()
	for i := range times {
		if _, err := call(ctx, new(Request)); status.Code(err) != want {
			t.Fatalf("call %d: got %v, want %v", i+1, err, want)
		}
	}
}

func TestCalls(t *testing.T) {
	conn := connect(t)
	client := testpb.NewTestServiceClient(conn)
	demo := withToken(t, "demo")
	expectCode(demo, t, 5, codes.OK, client.UnaryCall)
	expectCode(demo, t, 1, codes.ResourceExhausted, client.UnaryCall)
	expectCode(withToken(t, "other"), t, 5, codes.OK, client.UnaryCall)

	// Other methods have only the limit per IP address, which has counted 11 calls.
	expectCode(demo, t, 89, codes.OK, client.EmptyCall)
	expectCode(demo, t, 1, codes.ResourceExhausted, client.EmptyCall)
	expectCode(demo, t, 1, codes.OK, healthpb.NewHealthClient(conn).Check)
}

func TestStreams(t *testing.T) {
	client := testpb.NewTestServiceClient(connect(t))
	open := func(token string, want codes.Code) testpb.TestService_FullDuplexCallClient {
		t.Helper()
		stream, err := client.FullDuplexCall(withToken(t, token))
		if err != nil {
			t.Fatal(err)
		}
		stream.Send(new(testpb.StreamingOutputCallRequest)) // Recv reports any error
		if _, err := stream.Recv(); status.Code(err) != want {
			t.Fatalf("got %v, want %v", err, want)
		}
		return stream
	}
	first := open("demo", codes.OK)
	open("demo", codes.OK)
	open("demo", codes.ResourceExhausted)
	open("other", codes.OK)

	first.CloseSend()
	if _, err := first.Recv(); !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	open("demo", codes.OK)
}
