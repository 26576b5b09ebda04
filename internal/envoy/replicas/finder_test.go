package replicas

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

const podHost = "10.0.0.2"

// behindService returns a Finder whose service leads to one server until cut is set. The server cannot be
// reached at its own address.
func behindService(t *testing.T, register func(*grpc.Server)) (finder *Finder, cut *atomic.Bool) {
	t.Helper()
	listener, server, cut := bufconn.Listen(1<<16), grpc.NewServer(), new(atomic.Bool)
	register(server)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	const address = "10.96.0.1:8081"
	return &Finder{Service: address, Port: "8081", Dial: func(ctx context.Context, to string) (net.Conn, error) {
		if to != address || cut.Load() {
			return nil, errors.New("no route")
		}
		return listener.DialContext(ctx)
	}}, cut
}

func current(serves bool) func(*grpc.Server) {
	return func(s *grpc.Server) { Register(s, func() (string, bool, error) { return podHost, serves, nil }) }
}

func TestFinderTellsWhoServes(t *testing.T) {
	for name, c := range map[string]struct {
		register      func(*grpc.Server)
		found, serves bool
	}{
		"serving":         {register: current(true), found: true, serves: true},
		"waiting":         {register: current(false), found: true},
		"Envoy's service": {register: func(*grpc.Server) {}},
	} {
		bubble.Test(t, func(t *testing.T) {
			finder, _ := behindService(t, c.register)
			hosts, err := finder.Find(t.Context())
			if slices.Equal(hosts, []string{podHost}) != c.found || (err == nil) != c.found {
				t.Errorf("%s: found %v, %v", name, hosts, err)
			}
			serves, err := finder.Serves(t.Context(), podHost)
			if serves != c.serves || (err == nil) != c.found {
				t.Errorf("%s: serves: %v, %v", name, serves, err)
			}
		})
	}
}

func TestFinderRemembersForAMoment(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		finder, cut := behindService(t, current(true))
		for look := range 3 {
			hosts, _ := finder.Find(t.Context())
			serves, _ := finder.Serves(t.Context(), podHost)
			if want := look < 2; serves != want || (len(hosts) == 1) != want {
				t.Errorf("look %d: %v, serves: %v", look, hosts, serves)
			}
			cut.Store(true)
			time.Sleep(rememberTime / 2)
		}
	})
}
