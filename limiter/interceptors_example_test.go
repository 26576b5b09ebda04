package limiter_test

import (
	"context"
	"fmt"
	"log"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// serveHealth runs a server with the health service, which stands for your own service, and connects to it.
func serveHealth(server *grpc.Server) (client healthpb.HealthClient, stop func()) {
	healthpb.RegisterHealthServer(server, health.NewServer())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go server.Serve(listener)
	conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	return healthpb.NewHealthClient(conn), func() {
		conn.Close()
		server.Stop()
	}
}

func ExamplePolicy_Unary() {
	rl := limiter.New(ringlimittest.New(nil))
	api := rl.Policy("api", 2, time.Minute, limiter.ByHeader("X-API-Key"))
	server := grpc.NewServer(grpc.ChainUnaryInterceptor(api.Unary("/grpc.health.v1.Health/Check")))

	client, stop := serveHealth(server)
	defer stop()
	for _, key := range []string{"key-1", "key-1", "key-1", "key-2"} {
		ctx := metadata.AppendToOutgoingContext(context.Background(), "x-api-key", key)
		_, err := client.Check(ctx, new(healthpb.HealthCheckRequest))
		fmt.Println(key, status.Code(err))
	}
	// Output:
	// key-1 OK
	// key-1 OK
	// key-1 ResourceExhausted
	// key-2 OK
}

func ExamplePolicy_Stream() {
	rl := limiter.New(ringlimittest.New(nil))
	watchers := rl.Policy("watchers", 2, limiter.AtOnce)
	server := grpc.NewServer(grpc.ChainStreamInterceptor(watchers.Stream("/grpc.health.v1.Health/Watch")))

	client, stop := serveHealth(server)
	defer stop()
	for range 3 {
		stream, err := client.Watch(context.Background(), new(healthpb.HealthCheckRequest))
		if err != nil {
			fmt.Println(err)
			return
		}
		_, err = stream.Recv() // the stream stays open
		fmt.Println(status.Code(err))
	}
	// Output:
	// OK
	// OK
	// ResourceExhausted
}
