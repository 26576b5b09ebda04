package client_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// Checks go on a connection of their own, if one can be had. Else gRPC carries them.
func TestDataConnections(t *testing.T) {
	for what, tt := range map[string]struct {
		refuse      int64 // the connection that is not made
		optioned    bool
		connections int64
	}{
		"a data connection":                  {0, false, 2},
		"something that lets gRPC only pass": {2, false, 2},
		"dial options":                       {0, true, 1},
	} {
		bubble.Test(t, func(t *testing.T) {
			n := newNodes(t)
			n.start("a", perMinute(t, 5))
			var dials atomic.Int64
			dial := func(ctx context.Context, name string) (net.Conn, error) {
				if dials.Add(1) == tt.refuse {
					return nil, errors.New("only gRPC may pass")
				}
				return n.dial(ctx, name)
			}
			cfg := client.Config{Addresses: []string{"passthrough:///a"}, Dial: dial}
			if tt.optioned {
				cfg.Dial, cfg.DialOptions = nil, []grpc.DialOption{grpc.WithContextDialer(dial)}
			}
			c, err := client.New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			time.Sleep(time.Second)
			for range 3 {
				if v, err := c.Check(t.Context(), key(1)); err != nil || !v.Allowed {
					t.Errorf("%s: %+v, %v", what, v, err)
				}
			}
			if got := dials.Load(); got != tt.connections {
				t.Errorf("%s: %d connections, want %d", what, got, tt.connections)
			}
		})
	}
}

// Something before the nodes may lead each connection to another one. A data connection that leads to
// the wrong node costs no call.
func TestDataConnectionsBehindABalancer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		shared := perMinute(t, 5)
		names := []string{"a", "b"}
		for _, name := range names {
			n.start(name, shared)
		}
		var dials atomic.Int64
		c, err := client.New(client.Config{Addresses: []string{"passthrough:///balancer"}, Dial: func(ctx context.Context, _ string) (net.Conn, error) {
			return n.dial(ctx, names[dials.Add(1)%2])
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for range 3 {
			if v, err := c.Check(t.Context(), key(1)); err != nil || !v.Allowed {
				t.Errorf("%+v, %v", v, err)
			}
		}
		if got := dials.Load(); got != 2 {
			t.Errorf("%d connections, want 2", got)
		}
	})
}

// What ends connections that carry nothing for a while may end a data connection whose stream stands.
// The next stream does without.
func TestDataConnectionThatBreaksAlone(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.start("a", perMinute(t, 5))
		var conns []net.Conn
		c, err := client.New(client.Config{Addresses: []string{"passthrough:///a"}, Dial: func(ctx context.Context, name string) (net.Conn, error) {
			conn, err := n.dial(ctx, name)
			conns = append(conns, conn)
			return conn, err
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		time.Sleep(time.Second)
		synctest.Wait()
		conns[1].Close()
		time.Sleep(time.Second)
		synctest.Wait()
		if v, err := c.Check(t.Context(), key(1)); err != nil || !v.Allowed {
			t.Errorf("%+v, %v", v, err)
		}
		if len(conns) != 3 {
			t.Errorf("%d connections, want a stream's, its data connection and another stream's", len(conns))
		}
	})
}
