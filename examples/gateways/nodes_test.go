package gateways

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/examples/internal/suite"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

var tests suite.Suite

func TestMain(m *testing.M) { os.Exit(tests.Run(m)) }

const rules = `tiers:
  default:
    - {name: per-client, algorithm: sliding_window_log, limit: 5, window: 1h}
    - {name: load, route_pattern: /load, algorithm: token_bucket, limit: 100000000, window: 60s}
    - {name: echo, route_pattern: /echo/, algorithm: token_bucket, limit: 100000000, window: 60s}
    - {name: strict, route_pattern: /strict, algorithm: sliding_window_log, limit: 1, window: 1h, on_failure: deny}
    - {name: flood, route_pattern: /flood, algorithm: sliding_window_log, limit: 6, window: 1h}
    - {name: org, route_pattern: /org, by: [attribute org], algorithm: sliding_window_log, limit: 1, window: 1h}
    - {name: host, route_pattern: /host, by: [attribute host], algorithm: sliding_window_log, limit: 1, window: 1h}
    - {name: team, route_pattern: /team, by: [attribute team], algorithm: sliding_window_log, limit: 1, window: 1h}
  gold:
    - {name: gold, algorithm: sliding_window_log, limit: 1000, window: 1h}
`

// settings make the nodes trust the gateways, whose address is 127.0.0.1 here, and the proxy in
// front of them.
const settings = `identity:
  trusted_proxies: [127.0.0.1/32, PROXY/32]
  tier: X-Tier
  attributes: {org: "header:X-Org-Id", host: host, team: "query:team"}
`

// patience is for what takes only a moment on an idle machine.
const patience = time.Minute

// nodes is a cluster of three nodes.
type nodes struct {
	*cluster.Cluster
	all []*cluster.Node
}

func newNodes(t *testing.T, l *land, flags ...string) *nodes {
	t.Helper()
	dir := t.TempDir()
	binary, err := tests.Binary("ringlimit")
	if err != nil {
		t.Fatal(err)
	}
	n := &nodes{}
	file := filepath.Join(dir, "ringlimit.yaml")
	if err := os.WriteFile(file, []byte(strings.Replace(settings, "PROXY", l.proxy, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Cluster, err = cluster.New(cluster.Config{
		Binary: binary, Dir: dir, Network: l.net, Group: &l.group, History: history.New(),
		Flags: append(flags, "--config", file),
	}, []byte(rules))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	for i := range 3 {
		place, err := l.net.Place(i)
		if err != nil {
			t.Fatal(err)
		}
		node, err := n.Add(cluster.Variant{Flags: []string{"--spoe", net.JoinHostPort(place.Host, spoePort)}})
		if err != nil {
			t.Fatal(err)
		}
		n.all = append(n.all, node)
	}
	n.start(t, n.all...)
	return n
}

// start starts nodes, and waits until the cluster is ready.
func (n *nodes) start(t *testing.T, which ...*cluster.Node) {
	t.Helper()
	if err := n.Start(0, which...); err != nil {
		t.Fatal(err)
	}
	n.await(t, n.Settled)
}

func (n *nodes) await(t *testing.T, holds func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := launch.Await(ctx, holds); err != nil {
		t.Fatal(err)
	}
}

// end ends nodes by how, and waits until they have stopped.
func (n *nodes) end(t *testing.T, how func(*cluster.Node) error, which ...*cluster.Node) {
	t.Helper()
	for _, node := range which {
		if err := how(node); err != nil {
			t.Fatal(err)
		}
	}
	n.await(t, func(context.Context) error {
		for _, node := range which {
			if !node.Down() {
				return errors.New(node.Name + " still runs")
			}
		}
		return nil
	})
}

// addresses returns those that the gateway asks.
func (n *nodes) addresses(g *gateway) (at []string) {
	for _, node := range n.all {
		host, _, _ := net.SplitHostPort(node.Gossip())
		at = append(at, net.JoinHostPort(host, cmp.Or(g.port, httpPort)))
	}
	return at
}
