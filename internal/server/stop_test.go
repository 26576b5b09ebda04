package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	streams "github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/disk"
)

var errLeft = errors.New("7 partitions are left")

// leaver is a node that takes some time to hand its counters over, and records what happens to
// it. It also is one of its own servers.
type leaver struct {
	stand *NodeProxy
	takes time.Duration // to hand over
	done  []string
	cut   bool  // Leave had no time left
	alone bool  // no other node owns counters
	ends  bool  // the other nodes stop too, once this one has drained
	owns  bool  // it stands in for the other nodes
	fails error // of Leave
}

func (l *leaver) Name() string { return "leaver" }

func (l *leaver) Members() []membership.Member {
	other := membership.Member{ID: "other", State: membership.Serving, Owner: !l.alone}
	if l.ends && len(l.done) > 0 {
		other.State = membership.Draining
	}
	return []membership.Member{{ID: "leaver", State: membership.Serving, Owner: true}, other}
}

func (l *leaver) Partitions() []node.PartitionInfo {
	if l.owns {
		return []node.PartitionInfo{{Owner: "leaver"}}
	}
	return []node.PartitionInfo{{Owner: "other"}}
}

func (l *leaver) Drain(ctx context.Context) error {
	if l.stand.draining.Load() {
		l.done = append(l.done, "drain")
	}
	select {
	case <-time.After(l.takes):
		return nil
	case <-ctx.Done():
		return errLeft
	}
}

func (l *leaver) Leave(ctx context.Context) error {
	l.done = append(l.done, "leave")
	l.cut = ctx.Err() != nil
	return l.fails
}

func (l *leaver) serve() error         { return nil }
func (l *leaver) stop(context.Context) { l.done = append(l.done, "close") }

// The counters are handed over while load balancers notice the stop. So it takes the longer of
// the two times, but no more than is allowed, and then the servers stop.
func TestStopTakesTheLongerOfNoticeAndHandOver(t *testing.T) {
	for _, test := range []struct{ takes, want time.Duration }{
		{0, time.Second},
		{300 * time.Millisecond, time.Second},
		{4 * time.Second, 4 * time.Second},
		{time.Hour, 15 * time.Second},
	} {
		bubble.Test(t, func(t *testing.T) {
			r := withoutPorts(t)
			defer r.grpc.Stop(context.Background())
			delay := time.Second
			node := &leaver{stand: r.node, takes: test.takes}
			r.services = []service{node}
			began := time.Now()
			err := r.shutDown(t.Context(), node, delay)
			if took := time.Since(began); took != test.want {
				t.Errorf("handing over takes %v: the stop took %v, want %v", test.takes, took, test.want)
			}
			missed := test.takes > 15*time.Second
			if errors.Is(err, errLeft) != missed || node.cut != missed {
				t.Errorf("handing over takes %v: ended with %v; cut short: %v", test.takes, err, node.cut)
			}
			if !slices.Equal(node.done, []string{"drain", "close", "leave"}) {
				t.Errorf("in the order %q", node.done)
			}
		})
	}
}

// A stop fails if counters are neither with other nodes nor on disk, and for nothing else that may go
// wrong at its end.
func TestStopFailsOnlyForMissingCounters(t *testing.T) {
	missing := &disk.MissingError{Counters: 3, Err: syscall.ENOSPC}
	for _, test := range []struct {
		takes time.Duration
		fails error
		want  string
	}{
		{0, nil, ""},
		{0, errors.New("a connection was closed twice"), ""},
		{0, errors.Join(errors.New("a connection was closed twice"), missing), "data_dir: 3 counters are not on disk: no space left on device"},
		{time.Hour, missing, "--drain-timeout: not all counters were handed off in 15s: 7 partitions are left\ndata_dir: 3 counters are not on disk: no space left on device"},
	} {
		bubble.Test(t, func(t *testing.T) {
			r := withoutPorts(t)
			defer r.grpc.Stop(context.Background())
			r.settings.Origins = map[string]string{"data-dir": "data_dir"}
			got := ""
			if err := r.shutDown(t.Context(), &leaver{stand: r.node, takes: test.takes, fails: test.fails}, 0); err != nil {
				got = err.Error()
			}
			if got != test.want {
				t.Errorf("%v: ended with %q, want %q", test.fails, got, test.want)
			}
		})
	}
}

// A node without a successor does not wait for load balancers if no requests come, unless it
// decides for other nodes that are stopping.
func TestStopWithoutAnotherNode(t *testing.T) {
	const notice = 7 * time.Second
	for name, test := range map[string]struct {
		node  leaver
		every time.Duration // interval of requests
		want  time.Duration
	}{
		"alone":               {node: leaver{alone: true}, want: quiet},
		"alone, and asked":    {node: leaver{alone: true}, every: 300 * time.Millisecond, want: notice},
		"together with all":   {node: leaver{ends: true}, want: quiet},
		"standing in":         {node: leaver{ends: true, owns: true}, want: notice},
		"together, and asked": {node: leaver{ends: true}, every: 300 * time.Millisecond, want: notice},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				r := withoutPorts(t)
				defer r.grpc.Stop(context.Background())
				delay := notice
				node := &test.node
				node.stand = r.node
				r.services = []service{node}
				ctx, cancel := context.WithCancel(t.Context())
				var asking sync.WaitGroup
				defer asking.Wait()
				defer cancel()
				asking.Go(func() {
					for test.every > 0 && ctx.Err() == nil {
						time.Sleep(test.every)
						_, _ = r.node.Check(ctx, limit.Request{Key: "k"})
					}
				})
				began := time.Now()
				if err := r.shutDown(t.Context(), node, delay); err != nil || time.Since(began) != test.want {
					t.Errorf("ended with %v after %v, want %v", err, time.Since(began), test.want)
				}
			})
		})
	}
}

// A load balancer that probes every two seconds, and removes a node after three failures, has
// done so before the servers stop.
func TestBalancersCanFollowAStop(t *testing.T) {
	for phase := range 4 { // when the load balancer probes
		bubble.Test(t, func(t *testing.T) {
			r := withoutPorts(t)
			defer r.grpc.Stop(context.Background())
			delay := settings.Default().ShutdownDelay
			node := &leaver{stand: r.node}
			r.services = []service{node}
			closed := make(chan time.Time, 1)
			go func() {
				_ = r.shutDown(t.Context(), node, delay)
				closed <- time.Now()
			}()
			synctest.Wait()
			time.Sleep(time.Duration(phase) * 500 * time.Millisecond)
			var gaveUp time.Time
			for failures := 0; failures < 3; time.Sleep(2 * time.Second) {
				if r.node.ready() != nil {
					failures++
				}
				gaveUp = time.Now()
			}
			if at := <-closed; !gaveUp.Before(at) {
				t.Errorf("the servers stop %v before the balancer knows", gaveUp.Sub(at))
			}
		})
	}
}

// While the node drains, each response ends its connection, so that no request is sent on a
// connection that is about to be closed. Before that, connections stay open.
func TestDrainingEndsConnections(t *testing.T) {
	stand := &NodeProxy{}
	server := httptest.NewServer(stand.CloseWhenDraining(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "x") })))
	defer server.Close()
	for _, draining := range []bool{false, true} {
		stand.draining.Store(draining)
		resp, err := server.Client().Get(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.Close != draining {
			t.Errorf("draining: %v; the connection ends: %v", draining, resp.Close)
		}
		if said := resp.Header.Get("Ringlimit-Draining") != ""; said != draining {
			t.Errorf("draining: %v; the header for clients behind a sidecar says: %v", draining, said)
		}
	}
}

// A request that was on its way when the server stopped is answered.
func TestClosingPortAnswersWhatIsOnItsWay(t *testing.T) { onBothPaths(t, answersWhatIsOnItsWay) }

// onBothPaths runs a test without the fast path, and with it.
func onBothPaths(t *testing.T, test func(t *testing.T, fast bool)) {
	t.Run("standard", func(t *testing.T) { test(t, false) })
	t.Run("fast", func(t *testing.T) { test(t, true) })
}

func answersWhatIsOnItsWay(t *testing.T, fast bool) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closing := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Connection", "close") })
	s := newHTTPService(HTTPPort{Listener: l, Handler: closing, FastPath: fast}, slog.New(slog.DiscardHandler))
	served := make(chan error, 1)
	go func() { served <- s.serve() }()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, "GET / HTTP/1.1\r\n") // half of a request
	for s.connections.count.Load() == 0 {
		runtime.Gosched()
	}
	stopped := make(chan struct{})
	go func() { s.stop(t.Context()); close(stopped) }()
	if err := <-served; err != nil { // the listener is closed
		t.Error(err)
	}
	io.WriteString(conn, "Host: x\r\n\r\n")
	if answer, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 200") {
		t.Errorf("%q, %v", answer, err)
	}
	<-stopped
}

// A connection without any request does not delay a stop.
func TestClosingPortEndsSilentConnections(t *testing.T) {
	t.Parallel()
	onBothPaths(t, endsSilentConnections)
}

func endsSilentConnections(t *testing.T, fast bool) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := newHTTPService(HTTPPort{Listener: l, Handler: http.NotFoundHandler(), FastPath: fast}, slog.New(slog.DiscardHandler))
	served := make(chan error, 1)
	go func() { served <- s.serve() }()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for s.connections.count.Load() == 0 {
		runtime.Gosched()
	}
	began := time.Now()
	s.stop(t.Context())
	if took := time.Since(began); took > lastRequestsTime+3*time.Second {
		t.Errorf("the stop took %v", took)
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}

// stuck is a node that cannot hand over its counters until its time is over.
type stuck struct {
	*node.Node
	draining chan<- struct{}
	giveUp   <-chan struct{}
}

func (s stuck) Drain(context.Context) error {
	close(s.draining)
	<-s.giveUp
	return errLeft
}

// While the counters are handed over, the node answers. If not all can be handed over in time,
// it leaves anyway, and reports an error.
func TestStopThatMissesItsTime(t *testing.T) {
	var log servertest.Buffer
	i := alone()
	i.log = slog.New(slog.NewTextHandler(&log, nil))
	i.settings.Origins = map[string]string{"drain-timeout": "RINGLIMIT_DRAIN_TIMEOUT"}
	r, err := i.start()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range r.services {
		go s.serve()
	}
	running, err := node.Start(t.Context(), r.config())
	if err != nil {
		t.Fatal(err)
	}
	r.node.current.Store(running)
	draining, giveUp, ended := make(chan struct{}), make(chan struct{}), make(chan error)
	go func() { ended <- r.shutDown(context.Background(), stuck{running, draining, giveUp}, 0) }()
	<-draining
	at := r.listeners.HTTP.Addr().String()
	if got := servertest.Page(t, at+"/readyz", ""); !strings.HasPrefix(got, "503") {
		t.Errorf("/readyz: %s", got)
	}
	resp, err := http.Post("http://"+at+"/v1/check", "application/json", strings.NewReader(`{"key":"k"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK || !strings.Contains(string(body), `"allowed":true`) {
		t.Errorf("a check while draining: %v %s", err, body)
	}
	late, err := streams.New(streams.Config{Addresses: []string{r.listeners.GRPC.Addr().String()}, Timeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	if v, err := late.Check(t.Context(), limit.Request{Key: "k"}); err != nil || !v.Allowed {
		t.Errorf("a check on a stream that begins while draining: %+v, %v", v, err)
	}
	late.Close()
	close(giveUp)
	if err := <-ended; err == nil || err.Error() != "RINGLIMIT_DRAIN_TIMEOUT: not all counters were handed off in 15s: 7 partitions are left" {
		t.Errorf("ended with %v", err)
	}
	if got := log.String(); !strings.Contains(got, "level=ERROR") || !strings.Contains(got, `error="7 partitions are left"`) || !strings.Contains(got, "msg=left") {
		t.Errorf("logged\n%s", got)
	}
	if _, err := running.Check(t.Context(), limit.Request{Key: "k"}); !errors.Is(err, node.ErrLeft) {
		t.Errorf("the node has not left: a check gives %v", err)
	}
	if conn, err := net.Dial("tcp", at); err == nil {
		conn.Close()
		t.Error("the listener is still open")
	}
}

// A server whose clients do not disconnect leaves the others their whole time.
func TestPortsCloseTogether(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := &Server{requestsTimeout: requestsTimeout}
		slow, next := &slowServer{takes: time.Hour}, &slowServer{takes: time.Second}
		r.services = []service{slow, next}
		began := time.Now()
		r.stopServices(t.Context())
		if took := time.Since(began); took != requestsTimeout || !slow.cut || next.cut {
			t.Errorf("took %v; the slow server was cut short: %v; the other: %v", took, slow.cut, next.cut)
		}
	})
}

// slowServer is a server with slow clients.
type slowServer struct {
	takes time.Duration
	cut   bool
}

func (d *slowServer) serve() error { return nil }
func (d *slowServer) stop(ctx context.Context) {
	select {
	case <-time.After(d.takes):
	case <-ctx.Done():
	}
	d.cut = ctx.Err() != nil
}
