package client_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// service is one address for several nodes. Its connections go to its backends in turn.
type service struct {
	nodes *nodes
	ends  sync.WaitGroup

	mu       sync.Mutex
	backends []string
	turn     int
	vanished map[string]bool // these backends drop everything, and close nothing
}

func newService(n *nodes, backends ...string) *service {
	s := &service{nodes: n, backends: backends, vanished: map[string]bool{}}
	n.t.Cleanup(s.ends.Wait)
	return s
}

func (s *service) route(backends ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backends, s.turn = backends, 0
}

func (s *service) setVanished(backend string, vanished bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.vanished[backend] = vanished
}

func (s *service) hasVanished(backend string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.vanished[backend]
}

func (s *service) dial(ctx context.Context, _ string) (net.Conn, error) {
	s.mu.Lock()
	backend := s.backends[s.turn%len(s.backends)]
	s.turn++
	s.mu.Unlock()
	if s.hasVanished(backend) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	conn, err := s.nodes.dial(ctx, backend)
	if err != nil {
		return nil, err
	}
	return &vanishingConn{Conn: conn, vanished: func() bool { return s.hasVanished(backend) }}, nil
}

type vanishingConn struct {
	net.Conn
	vanished func() bool
}

func (c *vanishingConn) Write(p []byte) (int, error) {
	if c.vanished() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *vanishingConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if err != nil || !c.vanished() {
			return n, err
		}
	}
}

type dialFunc func(context.Context, string) (net.Conn, error)

// dialSidecar returns a dialer for a proxy that accepts every connection and answers HTTP/2 pings itself. The proxy
// passes on only gRPC, and sends each stream to the service's next backend.
func (s *service) dialSidecar() dialFunc {
	listener := bufconn.Listen(1 << 20)
	proxy := grpc.NewServer(grpc.ForceServerCodec(rawCodec{}), grpc.UnknownServiceHandler(s.relay))
	s.ends.Go(func() { _ = proxy.Serve(listener) })
	s.nodes.t.Cleanup(proxy.Stop)
	return func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
}

func (s *service) relay(_ any, in grpc.ServerStream) error {
	cc, err := grpc.NewClient("passthrough:///service", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(s.dial))
	if err != nil {
		return err
	}
	defer cc.Close()
	method, _ := grpc.MethodFromServerStream(in)
	out, err := cc.NewStream(in.Context(), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method, grpc.ForceCodec(rawCodec{}))
	if err != nil {
		return err
	}
	s.ends.Go(func() {
		_ = copyMessages(out.SendMsg, in.RecvMsg)
		_ = out.CloseSend()
	})
	if header, _ := out.Header(); header != nil {
		_ = in.SendHeader(header)
	}
	return copyMessages(in.SendMsg, out.RecvMsg)
}

func copyMessages(send, receive func(any) error) error {
	for {
		var message []byte
		if err := receive(&message); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if err := send(&message); err != nil {
			return err
		}
	}
}

type rawCodec struct{}

func (rawCodec) Name() string                  { return "proto" }
func (rawCodec) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }

func (rawCodec) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = bytes.Clone(data)
	return nil
}

// withAndWithoutSidecar runs a test with nodes a and b. The client, whose timeout is long, is connected to a.
func withAndWithoutSidecar(t *testing.T, test func(*testing.T, *service, *counters, *client.Client)) {
	for _, name := range []string{"direct", "sidecar"} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				n, counted := newNodes(t), perMinute(t, 1000)
				n.delay = 3 * time.Millisecond
				n.start("a", counted)
				n.start("b", counted)
				s := newService(n, "a")
				dial := s.dial
				if name == "sidecar" {
					dial = s.dialSidecar()
				}
				c, err := client.New(client.Config{Addresses: []string{"passthrough:///service"}, Dial: dial, Timeout: time.Minute})
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				if _, err := c.Check(t.Context(), key(-1)); err != nil {
					t.Fatal(err)
				}
				test(t, s, counted, c)
			})
		})
	}
}

func TestRolloutBehindAServiceFailsNoCall(t *testing.T) {
	withAndWithoutSidecar(t, func(t *testing.T, s *service, counted *counters, c *client.Client) {
		var callers sync.WaitGroup
		for i := range 60 {
			if i == 10 {
				s.route("a", "a", "b") // the Service is slow to drop a
				callers.Go(func() { s.nodes.stop("a") })
			}
			callers.Go(func() {
				if _, err := c.Check(t.Context(), key(i)); err != nil || counted.times(key(i).Key) != 1 {
					t.Errorf("check %d was counted %d times: %v", i, counted.times(key(i).Key), err)
				}
			})
			time.Sleep(time.Millisecond)
		}
		callers.Wait()
	})
}

func TestRolloutBehindAServiceFailsNoBatch(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, counted := newNodes(t), perMinute(t, 1000)
		n.start("a", counted)
		n.start("b", counted)
		counted.before = func(limit.Request) error {
			time.Sleep(5 * time.Millisecond)
			return nil
		}
		s := newService(n, "a")
		c, err := client.New(client.Config{Addresses: []string{"passthrough:///service"}, Dial: s.dial})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		var callers sync.WaitGroup
		for i := range 30 {
			if i == 10 {
				s.route("a", "a", "b")
				callers.Go(func() { n.stop("a") })
			}
			callers.Go(func() {
				if _, err := c.CheckBatch(t.Context(), []limit.Request{key(i)}); err != nil || counted.times(key(i).Key) != 1 {
					t.Errorf("batch %d was counted %d times: %v", i, counted.times(key(i).Key), err)
				}
			})
			time.Sleep(time.Millisecond)
		}
		callers.Wait()
	})
}

func TestRecoversFromADeadNodeBehindAService(t *testing.T) {
	withAndWithoutSidecar(t, func(t *testing.T, s *service, counted *counters, c *client.Client) {
		s.setVanished("a", true)
		s.route("a", "a", "a", "a", "b") // the Service still lists a, and the client is unlucky
		var recovered atomic.Bool
		var callers sync.WaitGroup
		for i := range 20 {
			callers.Go(func() {
				_, err := c.Check(t.Context(), key(i))
				if err != nil && !errors.Is(err, client.ErrLost) || counted.times(key(i).Key) > 1 {
					t.Errorf("check %d was counted %d times: %v", i, counted.times(key(i).Key), err)
				}
				if err == nil {
					recovered.Store(true)
				}
			})
			time.Sleep(250 * time.Millisecond)
		}
		if !recovered.Load() {
			t.Error("no check has succeeded after 5 seconds")
		}
		callers.Wait()
	})
}

func TestAnIdleClientReplacesADeadNode(t *testing.T) {
	withAndWithoutSidecar(t, func(t *testing.T, s *service, _ *counters, c *client.Client) {
		s.setVanished("a", true)
		s.route("b")
		time.Sleep(5 * time.Second)
		if _, err := c.Check(t.Context(), key(0)); err != nil {
			t.Error(err)
		}
	})
}

// A node that still acknowledges messages keeps its stream, however long a check takes.
func TestASlowCheckIsNotTakenForADeadNode(t *testing.T) {
	withAndWithoutSidecar(t, func(t *testing.T, s *service, counted *counters, c *client.Client) {
		s.route("b")
		counted.before = func(limit.Request) error {
			time.Sleep(20 * time.Second)
			return nil
		}
		if _, err := c.Check(t.Context(), key(0)); err != nil {
			t.Error(err)
		}
	})
}

// The second connection of a stream may lead elsewhere than the first, even to another cluster.
func TestChecksStayWithTheNodeThatAcceptedTheStream(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, ours, theirs := newNodes(t), perMinute(t, 1000), perMinute(t, 1000)
		n.start("ours", ours)
		n.start("theirs", theirs)
		c, err := client.New(client.Config{Addresses: []string{"passthrough:///service"}, Dial: newService(n, "ours", "theirs").dial})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Check(t.Context(), key(0)); err != nil || ours.times(key(0).Key) != 1 || theirs.times(key(0).Key) != 0 {
			t.Errorf("%v; the other cluster got %d checks", err, theirs.times(key(0).Key))
		}
	})
}

// earlyContext ends just before its deadline, so that it wins the race with the client's own timer.
type earlyContext struct{ context.Context }

func (c earlyContext) Deadline() (time.Time, bool) {
	deadline, ok := c.Context.Deadline()
	return deadline.Add(time.Microsecond), ok
}

// Programs fail open on ErrUnavailable, so a call that waits in vain for the next node must match it.
func TestCallsAreUnavailableAfterTheOnlyNodeHasStopped(t *testing.T) {
	for name, call := range map[string]func(context.Context, *client.Client) error{
		"Check": func(ctx context.Context, c *client.Client) error {
			_, err := c.Check(ctx, key(0))
			return err
		},
		"CheckBatch": func(ctx context.Context, c *client.Client) error {
			_, err := c.CheckBatch(ctx, []limit.Request{key(0)})
			return err
		},
		"Refund": func(ctx context.Context, c *client.Client) error {
			_, err := c.Refund(ctx, key(0))
			return err
		},
		"Reserve": func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Reserve(ctx, key(0))
			return err
		},
		"Usage": func(ctx context.Context, c *client.Client) error {
			_, err := c.Usage(ctx, key(0))
			return err
		},
	} {
		for _, timeout := range []time.Duration{100 * time.Millisecond, time.Minute} {
			t.Run(name+"/"+timeout.String(), func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					n := newNodes(t)
					n.start("a", perMinute(t, 1000))
					c := n.client("a")
					if _, err := c.Check(t.Context(), key(-1)); err != nil {
						t.Fatal(err)
					}
					n.stop("a")
					time.Sleep(time.Millisecond)
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					defer cancel()
					if err := call(earlyContext{ctx}, c); !errors.Is(err, client.ErrUnavailable) || front.IsOverloaded(err) {
						t.Error(err)
					}
				})
			})
		}
	}
}
