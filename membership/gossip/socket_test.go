package gossip

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/leakcheck"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
)

func TestMain(m *testing.M) { os.Exit(leakcheck.Run(m)) }

// The only test with real sockets: two nodes on free loopback ports, each the same for TCP and
// UDP, a third one that wants a port in use, and one of another cluster.
func TestRealSockets(t *testing.T) {
	longtest.Skip(t)
	a, err := Start(Config{Self: member("n1"), Bind: "0.0.0.0:0", Advertise: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	b, err := Start(Config{Self: member("n2"), Bind: "127.0.0.1:0", Join: []string{a.Addr()}})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := b.Join(ctx); err != nil {
		t.Fatal(err)
	}
	for _, g := range []*Gossip{a, b} {
		for members := 0; members != 2; {
			select {
			case v := <-g.Views():
				members = len(v.Members)
				checkAddresses(t, v, map[membership.NodeID]string{"n1": a.Addr(), "n2": b.Addr()})
			case <-ctx.Done():
				t.Fatalf("%s did not see both", g.Addr())
			}
		}
	}
	if c, err := net.ListenPacket("udp", a.Addr()); err == nil {
		_ = c.Close()
		t.Errorf("UDP is not bound at %s", a.Addr())
	}
	_, err = Start(Config{Self: member("n3"), Bind: a.Addr()})
	want := "gossip: listen tcp " + a.Addr() + ": bind: address already in use"
	if err == nil || err.Error() != want {
		t.Errorf("port in use: %v, want %s", err, want)
	}
	c, err := Start(Config{Self: member("n4"), Bind: "127.0.0.1:0", Join: []string{a.Addr()}, Cluster: "another"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	soon, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = c.Join(soon)
	if got := c.Search().Refused; len(got) != 1 || got[0] != a.Addr()+" has another cluster name" {
		t.Errorf("from another cluster: %q", got)
	}
	if err := b.Leave(ctx); err != nil {
		t.Error(err)
	}
}

// checkAddresses checks that each member has the address of its gossip.
func checkAddresses(t *testing.T, v membership.View, want map[membership.NodeID]string) {
	t.Helper()
	for _, m := range v.Members {
		if m.Gossip != want[m.ID] {
			t.Errorf("%s gossips at %q, want %s", m.ID, m.Gossip, want[m.ID])
		}
	}
}
