package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	streams "github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/grpclimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

const floodRules = "tiers: {default: [{name: all, algorithm: sliding_window_log, limit: 10, window: 1h, on_failure: %s}]}"

// An application serves behind middleware, and counts the requests that reach it. The result sends one
// request, and returns its HTTP status, or 0.
type application func(t *testing.T, c front.Checker, reached *atomic.Int64) (send func(key string) int)

func TestFloodDoesNotReachTheApplication(t *testing.T) {
	longtest.Skip(t)
	connections := longtest.Size(200, 3000)
	duration := longtest.Size(200*time.Millisecond, 6*time.Second) // outlasts the deny cache
	for _, onFailure := range []string{"local", "allow"} {
		t.Run(onFailure, func(t *testing.T) { floodMiddleware(t, fmt.Sprintf(floodRules, onFailure), connections, duration) })
	}
}

// floodMiddleware floods each kind of middleware, all of which fail open.
func floodMiddleware(t *testing.T, ruleFile string, connections int, duration time.Duration) {
	first, second := floodCluster(t, ruleFile)
	for checkerName, checker := range map[string]front.Checker{
		"embedded": first.Node(),
		"remote":   clientOf(t, streams.Config{Timeout: 500 * time.Millisecond}, first),
	} {
		for protocol, start := range map[string]application{"http": httpApplication, "grpc": grpcApplication} {
			t.Run(checkerName+"/"+protocol, func(t *testing.T) {
				var reached atomic.Int64
				send := start(t, checker, &reached)
				key := keyOwnedBy(t, second)
				for began := time.Now(); send(key) != http.StatusTooManyRequests; {
					if time.Since(began) > patience {
						t.Fatal("the client is never denied")
					}
				}
				if reached.Swap(0) == 0 {
					t.Fatal("no request within the limit reached the application")
				}
				sent, statuses := flood(connections, duration, func() int { return send(key) })
				denied := statuses[http.StatusTooManyRequests]
				t.Logf("sent %d, denied %d, refused as busy %d, reached the application %d", sent, denied, statuses[http.StatusServiceUnavailable], reached.Load())
				if reached.Load() > 0 || denied == 0 {
					t.Errorf("the statuses are %v", statuses)
				}
			})
		}
	}
}

func floodCluster(t *testing.T, ruleFile string) (first, second *Server) {
	first = live(t, withRules(t, ruleFile))
	f := withRules(t, ruleFile)
	f.settings.Name = "second"
	f.settings.Join = []string{first.Node().GossipAddr()}
	return first, live(t, f)
}

func keyOwnedBy(t *testing.T, srv *Server) string {
	for i, began := 0, time.Now(); time.Since(began) < patience; i++ {
		key := fmt.Sprint(t.Name(), i)
		at, err := srv.Node().Locate(t.Context(), limit.Request{Key: key})
		if err == nil && string(at.Owner) == srv.Name() {
			return key
		}
	}
	t.Fatalf("%s owns no counter", srv.Name())
	return ""
}

func flood(senders int, duration time.Duration, send func() int) (sent int, statuses map[int]int) {
	statuses = map[int]int{}
	var mu sync.Mutex
	var sending sync.WaitGroup
	end := time.Now().Add(duration)
	for range senders {
		sending.Go(func() {
			for more := true; more; more = time.Now().Before(end) {
				status := send()
				mu.Lock()
				sent++
				statuses[status]++
				mu.Unlock()
			}
		})
	}
	sending.Wait()
	return sent, statuses
}

func httpApplication(t *testing.T, c front.Checker, reached *atomic.Int64) func(string) int {
	limited := httpfront.Middleware(httpfront.Config{Checker: c, FailOpen: true})
	server := httptest.NewServer(limited(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Add(1) })))
	t.Cleanup(server.Close)
	transport := &http.Transport{MaxConnsPerHost: 3000, MaxIdleConnsPerHost: 3000}
	t.Cleanup(transport.CloseIdleConnections)
	return func(key string) int {
		r, _ := http.NewRequest(http.MethodGet, server.URL, nil)
		r.Header.Set("X-API-Key", key)
		resp, err := transport.RoundTrip(r)
		if err != nil {
			return 0
		}
		defer resp.Body.Close()
		io.Copy(io.Discard, resp.Body)
		return resp.StatusCode
	}
}

// grpcApplication gets each request as a stream of one connection.
func grpcApplication(t *testing.T, c front.Checker, reached *atomic.Int64) func(string) int {
	count := func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		reached.Add(1)
		return handler(ctx, req)
	}
	limited, _ := grpclimit.Interceptors(httpfront.Config{Checker: c, FailOpen: true})
	server := grpc.NewServer(grpc.ChainUnaryInterceptor(limited, count))
	healthpb.RegisterHealthServer(server, health.NewServer())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l)
	t.Cleanup(server.Stop)
	service := healthpb.NewHealthClient(dialGRPC(t, l.Addr().String()))
	statuses := map[codes.Code]int{codes.OK: 200, codes.ResourceExhausted: 429, codes.Unavailable: 503}
	return func(key string) int {
		_, err := service.Check(metadata.AppendToOutgoingContext(t.Context(), "x-api-key", key), &healthpb.HealthCheckRequest{})
		return statuses[status.Code(err)]
	}
}
