package grpclimit_test

import (
	"context"
	"net"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/rules"
)

// proxy passes on the header metadata of a backend that has its own limits.
type proxy struct {
	healthpb.UnimplementedHealthServer
}

func (proxy) Check(ctx context.Context, _ *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	return new(healthpb.HealthCheckResponse), grpc.SetHeader(ctx, metadata.Pairs("backend", "yes"))
}

func (proxy) Watch(_ *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	if err := stream.SetHeader(metadata.Pairs("ratelimit-limit", "7")); err != nil {
		return err
	}
	return stream.SendHeader(metadata.Pairs("ratelimit-limit", "8", "backend", "yes"))
}

func TestHeadersAreSentOnce(t *testing.T) {
	first := httpfront.Config{Checker: limiter(rules.PerMinute("first", 9))}
	second := httpfront.Config{Checker: limiter(rules.PerMinute("second", 5))}
	server := grpc.NewServer(
		grpc.ChainUnaryInterceptor(unaryInterceptor(first), unaryInterceptor(second)),
		grpc.ChainStreamInterceptor(streamInterceptor(first), streamInterceptor(second)))
	healthpb.RegisterHealthServer(server, proxy{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l)
	defer server.Stop()
	conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c := healthpb.NewHealthClient(conn)

	var ofCall metadata.MD
	if _, err := c.Check(t.Context(), new(healthpb.HealthCheckRequest), grpc.Header(&ofCall)); err != nil {
		t.Fatal(err)
	}
	stream, err := c.Watch(t.Context(), new(healthpb.HealthCheckRequest))
	if err != nil {
		t.Fatal(err)
	}
	ofStream, _ := stream.Header()
	for _, header := range []metadata.MD{ofCall, ofStream} {
		if !slices.Equal(header["ratelimit-limit"], []string{"5"}) || len(header["ratelimit"]) != 1 || len(header["backend"]) != 1 {
			t.Errorf("header metadata %v", header)
		}
	}
}
