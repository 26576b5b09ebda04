package server

import (
	"context"
	"errors"
	"flag"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	streams "github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/leakcheck"
	"github.com/ringlimit/ringlimit/limit"
)

func TestMain(m *testing.M) {
	// The parallel tests mostly wait for timers, so more of them can run than there are CPUs.
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	os.Exit(leakcheck.Run(m))
}

// patience is how long a test waits for something that should happen at once.
const patience = 30 * time.Second

// fixture describes a server that a test is about to create.
type fixture struct {
	settings        *settings.Settings
	log, audit      *slog.Logger
	requestsTimeout time.Duration
	queue           checkQueue // nil: the real queue
	up              func(*node.Node, *Listeners)
}

// alone returns a fixture for a server on free loopback ports.
func alone() *fixture {
	return &fixture{settings: onFreePorts(), log: slog.New(slog.DiscardHandler), requestsTimeout: requestsTimeout}
}

func (f *fixture) build() (*Server, error) {
	srv, err := New(f.settings, Options{Log: f.log, AuditLog: f.audit, OnUp: func(srv *Server) { f.up(srv.Node(), srv.listeners) }})
	if err != nil {
		return nil, err
	}
	srv.requestsTimeout = f.requestsTimeout
	if f.queue != nil {
		srv.node.queue = f.queue
	}
	return srv, nil
}

// start returns a server whose listeners are open.
func (f *fixture) start() (*Server, error) {
	srv, err := f.build()
	if err != nil {
		return nil, err
	}
	return srv, srv.open()
}

func (f *fixture) run(ctx context.Context, up func(*node.Node, *Listeners)) error {
	f.up = up
	srv, err := f.build()
	if err != nil {
		return err
	}
	return srv.Run(ctx)
}

// withoutPorts returns a server that has no listeners, for tests in virtual time.
func withoutPorts(t *testing.T) *Server {
	srv, err := alone().build()
	if err != nil {
		t.Fatal(err)
	}
	srv.grpc = grpcfront.New(grpcfront.Config{})
	return srv
}

func TestHealthFollowsReadiness(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	up := make(chan string, 1)
	ended := make(chan error, 1)
	go func() {
		ended <- alone().run(ctx, func(_ *node.Node, d *Listeners) { up <- d.GRPC.Addr().String() })
	}()
	conn, err := grpc.NewClient(<-up, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	watch, err := healthpb.NewHealthClient(conn).Watch(t.Context(), &healthpb.HealthCheckRequest{})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, watch, healthpb.HealthCheckResponse_SERVING)
	_, err = healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{Service: "invented"})
	if err == nil {
		t.Error("a service that is not there has a health")
	}
	cancel()
	expect(t, watch, healthpb.HealthCheckResponse_NOT_SERVING)
	// The watch is still open. It must not delay the end.
	select {
	case err := <-ended:
		if err != nil {
			t.Errorf("ended with %v", err)
		}
	case <-time.After(requestsTimeout / 2):
		t.Errorf("a watch holds up the end; after the requests' time it ended with %v", <-ended)
	}
}

// A stop ends the streams of clients without errors: calls in the meantime are answered, and
// the streams do not delay it.
func TestStopSaysFarewell(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	up := make(chan string, 1)
	ended := make(chan error, 1)
	go func() {
		ended <- alone().run(ctx, func(_ *node.Node, d *Listeners) { up <- d.GRPC.Addr().String() })
	}()
	c, err := streams.New(streams.Config{Addresses: []string{<-up}, Timeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for stopping := false; ; {
		v, err := c.Check(t.Context(), limit.Request{Key: "k"})
		if stopping && errors.Is(err, streams.ErrUnavailable) {
			break
		}
		if err != nil || !v.Allowed {
			t.Fatalf("%+v, %v", v, err)
		}
		if !stopping {
			stopping = true
			cancel()
		}
	}
	select {
	case err := <-ended:
		if err != nil {
			t.Errorf("ended with %v", err)
		}
	case <-time.After(requestsTimeout / 2):
		t.Errorf("a stream holds up the end; after the requests' time it ended with %v", <-ended)
	}
}

// If a node stops being ready by itself, all its servers say so.
func TestHealthFollowsTheNode(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	up := make(chan *node.Node, 1)
	i := alone()
	i.up = func(n *node.Node, _ *Listeners) { up <- n }
	r, err := i.start()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range r.services {
		go s.serve()
	}
	ended := make(chan error, 1)
	go func() { ended <- r.runNode(ctx) }()
	node := <-up
	conn, err := grpc.NewClient(r.listeners.GRPC.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	soon, done := context.WithTimeout(t.Context(), patience)
	defer done()
	watch, err := healthpb.NewHealthClient(conn).Watch(soon, &healthpb.HealthCheckRequest{})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, watch, healthpb.HealthCheckResponse_SERVING)
	if err := node.Leave(t.Context()); err != nil {
		t.Error(err)
	}
	expect(t, watch, healthpb.HealthCheckResponse_NOT_SERVING)
	cancel()
	<-ended
}

// A node that waits for others prints its addresses again when it serves.
func TestWhoStartedANodeIsToldWhenItServes(t *testing.T) {
	for _, waits := range []time.Duration{0, time.Hour} {
		bubble.Test(t, func(t *testing.T) {
			r := withoutPorts(t)
			defer r.grpc.Stop(context.Background())
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Hour)
			defer cancel()
			began := time.Now()
			var told []time.Duration
			r.watchNode(ctx, servesAt(began.Add(waits)), func() { told = append(told, time.Since(began)) })
			want := []time.Duration{0}
			if waits > 0 {
				want = append(want, waits)
			}
			if !slices.Equal(told, want) {
				t.Errorf("a node that serves after %v: told after %v", waits, told)
			}
		})
	}
}

type servesAt time.Time

func (at servesAt) Serving() error {
	if time.Now().Before(time.Time(at)) {
		return errors.New("looking for members")
	}
	return nil
}

func expect(t *testing.T, watch healthpb.Health_WatchClient, want healthpb.HealthCheckResponse_ServingStatus) {
	t.Helper()
	got, err := watch.Recv()
	if err != nil || got.Status != want {
		t.Fatalf("health is %v, %v, want %v", got, err, want)
	}
}

// If a port fails, the whole server ends with its error.
func TestBrokenPortEndsTheServer(t *testing.T) {
	for name, listenerOf := range map[string]func(*Listeners) net.Listener{
		"http":  func(d *Listeners) net.Listener { return d.HTTP },
		"grpc":  func(d *Listeners) net.Listener { return d.GRPC },
		"admin": func(d *Listeners) net.Listener { return d.Admin },
	} {
		err := alone().run(t.Context(), func(_ *node.Node, d *Listeners) { listenerOf(d).Close() })
		if err == nil || !strings.Contains(err.Error(), "closed") {
			t.Errorf("%s: ended with %v", name, err)
		}
	}
}

// If one address is in use, the server does not keep the others open.
func TestPortsOpenTogetherOrNotAtAll(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := settings.Default()
	s.HTTP, s.GRPC, s.Admin = servertest.FreeAddress(t), servertest.FreeAddress(t), l.Addr().String()
	if d, err := openListeners(s, net.Listen); err == nil || !strings.Contains(err.Error(), "--admin: ") {
		t.Fatalf("got %v, %v", d, err)
	}
	for _, a := range []string{s.HTTP, s.GRPC} {
		again, err := net.Listen("tcp", a)
		if err != nil {
			t.Fatalf("%s is still taken: %v", a, err)
		}
		again.Close()
	}
}

// A node that cannot start closes the listeners that it has opened.
func TestFailedStartClosesThePorts(t *testing.T) {
	i := alone()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	i.settings.HTTP = servertest.FreeAddress(t)
	i.settings.Peer = l.Addr().String()
	if err := i.run(t.Context(), nil); err == nil || !strings.HasPrefix(err.Error(), "--peer: listen tcp") {
		t.Fatalf("ended with %v", err)
	}
	again, err := net.Listen("tcp", i.settings.HTTP)
	if err != nil {
		t.Fatalf("the HTTP address is still taken: %v", err)
	}
	again.Close()
}

// A request that never ends takes the time for requests, but not the time for leaving.
func TestLongRequestLeavesTimeForTheGoodbye(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var log servertest.Buffer
	i := alone()
	i.log = slog.New(slog.NewTextHandler(&log, nil))
	i.requestsTimeout = 50 * time.Millisecond
	up := make(chan string, 1)
	ended := make(chan error, 1)
	go func() {
		ended <- i.run(ctx, func(_ *node.Node, d *Listeners) { up <- d.HTTP.Addr().String() })
	}()
	conn, err := net.Dial("tcp", <-up)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	// The status 100 means that the check waits for its body, which never comes.
	io.WriteString(conn, "POST /v1/check HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n")
	if _, err := io.ReadFull(conn, make([]byte, len("HTTP/1.1 100"))); err != nil {
		t.Fatal(err)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("ended with %v", err)
	}
	if got := log.String(); !strings.Contains(got, "msg=left") || strings.Contains(got, "level=WARN") || strings.Contains(got, "level=ERROR") {
		t.Errorf("logged\n%s", got)
	}
}

func TestHeadersAreBounded(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	up := make(chan string, 1)
	ended := make(chan error, 1)
	go func() {
		ended <- alone().run(ctx, func(_ *node.Node, d *Listeners) { up <- d.HTTP.Addr().String() })
	}()
	req, err := http.NewRequest(http.MethodGet, "http://"+<-up+"/livez", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	req.Header.Set("X-Large", strings.Repeat("x", 2*maxHeaderBytes))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		t.Error(err)
	}
	if resp.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("got %s", resp.Status)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("ended with %v", err)
	}
}

// onFreePorts returns the settings of a server named "alone" on free loopback ports, which stops without a delay.
func onFreePorts() *settings.Settings {
	s := settings.Default()
	s.Name = "alone"
	s.ShutdownDelay = 0
	for _, address := range []*string{&s.HTTP, &s.GRPC, &s.Peer, &s.Gossip, &s.Admin} {
		*address = "127.0.0.1:0"
	}
	return s
}
