package grpclimit_test

import (
	"context"
	"io"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/front/grpclimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// working is a service whose calls and streams do the same work.
type working struct {
	healthpb.UnimplementedHealthServer
	work func(context.Context)
}

func (s working) Check(ctx context.Context, _ *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	s.work(ctx)
	return &healthpb.HealthCheckResponse{}, nil
}

func (s working) Watch(_ *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	s.work(stream.Context())
	return nil
}

func serveWork(t *testing.T, cfg httpfront.Config, work func(context.Context)) healthpb.HealthClient {
	server := grpc.NewServer(grpc.UnaryInterceptor(unaryInterceptor(cfg)), grpc.StreamInterceptor(streamInterceptor(cfg)))
	healthpb.RegisterHealthServer(server, working{work: work})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l)
	conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(); server.Stop() })
	return healthpb.NewHealthClient(conn)
}

func TestCallsAndStreamsHoldUntilTheirCostIsKnown(t *testing.T) {
	tokens, seven := rules.PerHour("tokens", 1000), metadata.Pairs("x-cost", "7")
	tokens.Estimate = 100
	for name, test := range map[string]struct {
		work func(context.Context)
		want int64
	}{
		"nothing said": {func(context.Context) {}, 100},
		"Spent":        {func(ctx context.Context) { grpclimit.Spent(ctx, 3) }, 3},
		"header":       {func(ctx context.Context) { _ = grpc.SendHeader(ctx, seven) }, 7},
		"trailer":      {func(ctx context.Context) { _ = grpc.SetTrailer(ctx, seven) }, 7},
		"an echo": {func(ctx context.Context) {
			_ = grpc.SetTrailer(ctx, metadata.MD{"x-cost": metadata.ValueFromIncomingContext(ctx, "x-cost")})
		}, 100},
	} {
		l, peek := limiter(tokens, rules.AtOnce("slots", 1)), limit.Request{Key: "k", Peek: true}
		c := serveWork(t, httpfront.Config{Checker: l, CostHeader: "X-Cost"}, func(ctx context.Context) {
			if v, _ := l.Check(ctx, peek); v.Reason != limit.InUse {
				t.Errorf("%s: the slot is not taken", name)
			}
			test.work(ctx)
		})
		sent := []string{"x-api-key", "k", "x-cost", "0"}
		code := call(t, c, sent...)
		stream, err := c.Watch(metadata.AppendToOutgoingContext(t.Context(), sent...), &healthpb.HealthCheckRequest{})
		if err == nil {
			_, err = stream.Recv()
		}
		if v, _ := l.Check(t.Context(), peek); code != codes.OK || err != io.EOF || !v.Allowed || v.Remaining != 1000-2*test.want {
			t.Errorf("%s: %v and %v, and %d are left", name, code, err, v.Remaining)
		}
	}
}
