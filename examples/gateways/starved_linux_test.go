package gateways

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A client that is over its limit cannot make a gateway fail open by using up its file descriptors.
func TestOutOfDescriptors(t *testing.T) {
	needReal(t)
	l := newLand(t)
	gateways := newTrials(t, l, newNodes(t, l), all())
	var tasks sync.WaitGroup
	for _, s := range gateways {
		tasks.Go(func() { s.exhaustDescriptors(t) })
	}
	tasks.Wait()
	for _, s := range gateways {
		s.refusedAll(t)
	}
}

// A gateway that stalls does not take its expired timeouts for an outage, but still recognizes a real one.
func TestStalledGateway(t *testing.T) {
	needReal(t)
	l := newLand(t)
	n := newNodes(t, l)
	// After SIGSTOP, nginx expires its timers before it reads the answers. It reads them first after any other stall.
	gateways := newTrials(t, l, n, slices.DeleteFunc(all(), func(g gateway) bool { return g.name == "nginx" }))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var tasks sync.WaitGroup

	// The nodes pause first, so that checks are in progress when the gateways stop.
	for _, node := range n.all {
		do(t, node.Pause)
	}
	for _, s := range gateways {
		tasks.Go(func() { s.send(ctx) })
	}
	time.Sleep(900 * time.Millisecond) // shorter than every timeout, but long enough for most health checks to begin
	for _, s := range gateways {
		s.signal(t, syscall.SIGSTOP)
	}
	for _, node := range n.all {
		do(t, node.Resume)
	}

	time.Sleep(6 * time.Second)
	for _, s := range gateways {
		s.signal(t, syscall.SIGCONT)
	}
	time.Sleep(1500 * time.Millisecond)
	stop()
	tasks.Wait()
	for _, s := range gateways {
		s.refusedAll(t)
	}

	for _, node := range n.all {
		do(t, node.Pause)
	}
	other := l.client(t)
	for _, s := range gateways {
		tasks.Go(func() { s.failsOpen(t, other) })
	}
	tasks.Wait()
	for _, node := range n.all {
		do(t, node.Resume)
	}
}

// HAProxy logs its clients' requests, but not its heartbeat.
func TestHeartbeatIsNotLogged(t *testing.T) {
	haproxies := slices.DeleteFunc(all(), func(g gateway) bool { return !strings.HasPrefix(g.name, "haproxy") })
	eachOf(t, haproxies, func(t *testing.T, g *gateway) {
		l := newLand(t)
		syslog, err := net.ListenPacket("udp", net.JoinHostPort(l.host(t), "0"))
		if err != nil {
			t.Fatal(err)
		}
		defer syslog.Close()
		g.edits = append(g.edits, "defaults\n", fmt.Sprintf("defaults\nlog %s local0\noption httplog\n", syslog.LocalAddr()))
		gone := net.JoinHostPort(l.host(t), httpPort)
		r := g.start(t, l, open, gone, gone, gone, gone)
		time.Sleep(time.Second) // about ten heartbeats
		if _, err := l.client(t).do(t.Context(), "GET", r.url+"/last", nil); err != nil {
			t.Fatal(err)
		}

		syslog.SetReadDeadline(time.Now().Add(patience))
		buf := make([]byte, 2048)
		for line := ""; !strings.Contains(line, "GET /last"); {
			n, _, err := syslog.ReadFrom(buf)
			if err != nil {
				t.Fatal(err)
			}
			line = string(buf[:n])
			if strings.Contains(line, "OPTIONS /") {
				t.Fatalf("the log has a heartbeat: %s", line)
			}
		}
	})
}

// A trial has a gateway that fails open, and a client that is over its limit.
type trial struct {
	running
	name        string
	nodes       *nodes
	connections []*client    // the client's open connections
	reached     atomic.Int64 // the client's requests that the application got

	mu       sync.Mutex
	statuses map[int]int // 0 stands for no response
}

// trialConnections is too few to count as a flood in any gateway.
const trialConnections = 24

// newTrials starts those of the gateways that are installed.
func newTrials(t *testing.T, l *land, n *nodes, which []gateway) (gateways []*trial) {
	for _, g := range which {
		if g.missing() != nil {
			continue // TestClients reports it
		}
		// Paused nodes, and nodes on a busy machine, really miss the shortest timeouts.
		g.edits = append(g.edits, "timeout 250ms", "timeout 3s", "connect 250ms", "connect 3s", "hello 250ms", "hello 3s")
		g.edits = append(g.edits, " 500ms", " 3s", "TIMEOUT = 0.5", "TIMEOUT = 3")
		s := &trial{name: g.name, nodes: n, statuses: map[int]int{}}
		app := l.serve(t, &http.Server{Handler: http.HandlerFunc(s.application)})
		s.running = g.start(t, l, open, app, n.addresses(&g)...)
		gateways = append(gateways, s)
	}
	for _, s := range gateways {
		s.warmUp(t, l.client(t))
		s.connect(t, l.host(t))
	}
	return gateways
}

func (s *trial) application(_ http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/strict":
		s.reached.Add(1)
	case "/load":
		time.Sleep(150 * time.Millisecond)
	}
}

// warmUp leaves the gateway with idle connections to the application. The requests overlap only in the application, so
// the gateway has few connections to the nodes.
func (s *trial) warmUp(t *testing.T, c *client) {
	var requests sync.WaitGroup
	for range trialConnections {
		requests.Go(func() {
			if _, err := c.do(t.Context(), "GET", s.url+"/load", nil); err != nil {
				t.Errorf("%s: %v", s.name, err)
			}
		})
		time.Sleep(5 * time.Millisecond)
	}
	requests.Wait()
}

// connect uses up the limit of the client at host, and opens its connections.
func (s *trial) connect(t *testing.T, host string) {
	for range trialConnections {
		c := clientAt(t, host)
		s.nodes.awaitDenial(t, c, s.url+"/strict")
		s.connections = append(s.connections, c)
	}
	s.reached.Store(0)
}

// send sends requests on all of the client's connections until ctx ends.
func (s *trial) send(ctx context.Context) {
	var tasks sync.WaitGroup
	for _, c := range s.connections {
		tasks.Go(func() {
			for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
				a, _ := c.do(ctx, "GET", s.url+"/strict", nil) // the gateway may hang up
				s.mu.Lock()
				s.statuses[a.status]++
				s.mu.Unlock()
			}
		})
	}
	tasks.Wait()
}

// exhaustDescriptors lowers the gateway's limit, and sends requests while idle connections take all descriptors. It
// closes a few of them now and then, and in the end all of them.
func (s *trial) exhaustDescriptors(t *testing.T) {
	const limit, released = 200, 8
	if err := unix.Prlimit(s.process.PID(), unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: limit, Max: limit}, nil); err != nil {
		t.Errorf("%s: %v", s.name, err)
		return
	}
	idle := s.dial(t, limit)
	time.Sleep(time.Second) // for the gateway to accept them, and for its next heartbeat to fail

	ctx, stop := context.WithCancel(t.Context())
	var tasks sync.WaitGroup
	tasks.Go(func() { s.send(ctx) })
	time.Sleep(1500 * time.Millisecond)
	for range 10 {
		idle = closeFirst(idle, released)
		time.Sleep(70 * time.Millisecond)
		idle = append(idle, s.dial(t, released)...)
		time.Sleep(100 * time.Millisecond)
	}
	closeFirst(idle, len(idle))
	time.Sleep(1500 * time.Millisecond)
	stop()
	tasks.Wait()
}

// dial opens connections to the gateway.
func (s *trial) dial(t *testing.T, count int) (opened []net.Conn) {
	for range count {
		conn, err := s.connections[0].dial(t.Context(), strings.TrimPrefix(s.url, "http://"))
		if err != nil {
			t.Errorf("%s: %v", s.name, err)
			break
		}
		opened = append(opened, conn)
	}
	return opened
}

// closeFirst closes up to count connections, and returns the rest.
func closeFirst(connections []net.Conn, count int) []net.Conn {
	count = min(count, len(connections))
	for _, conn := range connections[:count] {
		conn.Close()
	}
	return connections[count:]
}

func (s *trial) signal(t *testing.T, signal syscall.Signal) {
	if err := s.process.Signal(signal); err != nil {
		t.Errorf("%s: %v", s.name, err)
	}
}

// refusedAll checks that the gateway recovers, and that no request has reached the application.
func (s *trial) refusedAll(t *testing.T) {
	s.nodes.awaitDenial(t, s.connections[0], s.url+"/strict")
	t.Logf("%s: statuses %v, %d reached the application", s.name, s.statuses, s.reached.Load())
	if s.reached.Load() > 0 {
		t.Errorf("%s: want every request to be refused", s.name)
	}
}

// failsOpen waits until a request passes without a check.
func (s *trial) failsOpen(t *testing.T, c *client) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	err := launch.Await(ctx, func(ctx context.Context) error {
		a, err := c.do(ctx, "GET", s.url, nil)
		if err == nil && a.status != 200 {
			return fmt.Errorf("%v, want 200", a)
		}
		return err
	})
	if err != nil {
		t.Errorf("%s does not fail open: %v", s.name, err)
	}
}
