package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/membership/gossip/memnet"
	"github.com/ringlimit/ringlimit/ring"
)

// peerPort is an in-memory listener with a TCP address.
type peerPort struct {
	*bufconn.Listener
	address string
}

func (p peerPort) Addr() net.Addr { return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(p.address)) }

// startWithBrokenLink starts three nodes. The last two cannot reach each other's peer ports.
func startWithBrokenLink(t *testing.T) (nodes []*Node) {
	addresses := []string{"10.0.0.1:7702", "10.0.0.2:7702", "10.0.0.3:7702"}
	ports := map[string]peerPort{}
	for _, address := range addresses {
		ports[address] = peerPort{bufconn.Listen(1 << 20), address}
	}
	network := memnet.New()
	for i, address := range addresses {
		cfg := Config{
			Name:   fmt.Sprint("n", i),
			Ring:   ring.Params{Partitions: 64, VirtualNodes: 20, Load: 1.25},
			Peer:   address,
			Gossip: fmt.Sprintf("10.0.0.%d:7703", i+1),
			Secret: []byte("a secret of the cluster"),
			Listen: func(_, _ string) (net.Listener, error) { return ports[address], nil },
			Dial: func(ctx context.Context, to string) (net.Conn, error) {
				if i > 0 && to != addresses[0] {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return ports[to].DialContext(ctx)
			},
		}
		transport, err := network.Listen(cfg.Gossip)
		if err != nil {
			t.Fatal(err)
		}
		cfg.TuneGossip = func(g *gossip.Config) { g.Transport = transport }
		if i > 0 {
			cfg.Join = []string{"10.0.0.1:7703"}
		}
		n, err := Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// Programs base their own readiness on Ready and Serving, so a network fault must not fail them.
func TestNetworkFaultLeavesANodeReady(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := startWithBrokenLink(t)
		time.Sleep(15 * time.Second)
		withdrawn := 0
		for _, n := range nodes {
			err := errors.Join(n.Ready(), n.Serving())
			if err != nil {
				t.Errorf("%s: %v", n.Name(), err)
			}
			if n.Withdrawn() != nil && n.Partitioned() != nil {
				withdrawn++
			}
		}
		if withdrawn != 1 {
			t.Errorf("%d nodes have withdrawn, want 1", withdrawn)
		}
		for i := range nodes {
			n := nodes[len(nodes)-1-i]
			err := errors.Join(n.Leave(t.Context()), n.Withdrawn(), n.Partitioned())
			if err != nil || n.Ready() == nil || n.Serving() == nil {
				t.Errorf("%s has left: %v; ready: %v; serving: %v", n.Name(), err, n.Ready(), n.Serving())
			}
		}
		time.Sleep(time.Minute) // lets gossip's timers end
	})
}
