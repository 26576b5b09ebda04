// Package netns is a part of the test harness that gives every node a network namespace of its own, joins them, and
// cuts links between them.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package netns

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/holder"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/chaos/tap"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// tools are the programs that are needed.
var tools = [...]string{"unshare", "nsenter", "ip", "nft", "sleep"}

// Net is the nodes' namespaces and what joins them.
type Net struct {
	group      *launch.Group
	log        string
	fabric     fabric
	namespaces []namespace
	lossy      bool // some namespace has rules that drop packets
}

// fabric joins namespaces.
type fabric interface {
	plug(i int, h namespace) error // gives h, the namespace of node i, its device eth0
	delay(from, to int, c *scenario.Cut)
	heal()
	close() error
}

// namespace is a network namespace.
type namespace struct{ holder.Namespace }

// dial connects from within the namespace: a client beside the node, which no
// cut reaches. A socket belongs to the namespace of the thread that made it.
func (h namespace) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = h.inside(func() error {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// New makes a network of a kind that has namespaces. group ends the processes that
// hold them; dir is for their log; seed chooses the delays of a switch.
func New(group *launch.Group, dir string, kind scenario.Net, seed uint64) (*Net, error) {
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			return nil, fmt.Errorf("%w: %w (Debian: apt-get install iproute2 nftables util-linux)", holder.ErrUnable, err)
		}
	}
	n := &Net{group: group, log: filepath.Join(dir, "namespaces.log")}
	if kind == scenario.Switched {
		n.fabric = &switched{tap.New(seed), filepath.Join(dir, "switch.log")}
		return n, nil
	}
	hub, err := n.hold()
	if err != nil {
		return nil, err
	}
	n.fabric = bridge{hub}
	return n, firstError(
		func() error { return hub.Run("", "ip", "link", "add", "hub", "type", "bridge") },
		func() error { return hub.Run("", "ip", "link", "set", "hub", "up") },
	)
}

// Close ends what joins the nodes. They must have ended.
func (n *Net) Close() error { return n.fabric.close() }

func (n *Net) hold() (namespace, error) {
	h, err := holder.Hold(n.group, n.log, holder.Network)
	return namespace{h}, err
}

// address is where the other nodes find node i.
func address(i int) string { return fmt.Sprintf("10.77.0.%d", i+1) }

// Place makes a namespace for node i and joins it to the others.
func (n *Net) Place(i int) (cluster.Place, error) {
	if i != len(n.namespaces) {
		return cluster.Place{}, fmt.Errorf("nodes get their places in order: the next is %d, not %d", len(n.namespaces), i)
	}
	h, err := n.hold()
	if err != nil {
		return cluster.Place{}, err
	}
	n.namespaces = append(n.namespaces, h)
	err = firstError(
		func() error { return n.fabric.plug(i, h) },
		func() error { return h.Run("", "ip", "address", "add", address(i)+"/24", "dev", "eth0") },
		func() error { return h.Run("", "ip", "link", "set", "eth0", "up") },
		func() error { return h.Run("", "ip", "link", "set", "lo", "up") },
	)
	return cluster.Place{API: "127.0.0.1", Host: address(i), Through: h.Through(), Dial: h.dial}, err
}

func firstError(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
