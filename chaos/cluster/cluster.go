// Package cluster is a part of the test harness that runs the nodes of a run as processes of their own, asks them
// how they see each other, and knows which of them a load balancer would send clients to.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cgroup"
	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/load"
	"github.com/ringlimit/ringlimit/chaos/mounts"
	"github.com/ringlimit/ringlimit/chaos/names"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

// Config is what a cluster is made of.
type Config struct {
	Binary  string
	Service *Service // if not nil, the nodes run this program instead of Binary
	Dir     string   // for logs, rules and the secret
	Network Network
	Flags   []string       // of every node, beside those that say where it is
	Zones   []string       // assigned to the nodes in turn; empty: the nodes have no zone
	Files   int            // file descriptors that a node may have; 0: as many as we
	Cgroups *cgroup.Groups // where each node gets a group of its own; nil: it gets none

	Data    bool          // each node has a data directory
	Mounts  mounts.Config // what of the file system is each node's own
	Static  bool          // a node is told of all others to join, and not only of those that run
	Names   *names.Server // … of one name, which this server resolves; nil: of addresses
	Group   *launch.Group // ends the processes
	History *history.History
}

// Cluster is safe for concurrent use.
type Cluster struct {
	Config
	secretText string
	probing    sync.WaitGroup
	stop       context.CancelFunc
	ctx        context.Context

	mu          sync.Mutex
	nodes       []*Node
	authorities map[string]*testca.Authority
}

// New writes down the rules and a secret. No node runs yet. Close ends it, and
// the network.
func New(cfg Config, rules []byte) (*Cluster, error) {
	ctx, stop := context.WithCancel(context.Background())
	c := &Cluster{Config: cfg, secretText: rand.Text(), ctx: ctx, stop: stop, authorities: map[string]*testca.Authority{}}
	if err := os.WriteFile(c.rules(), rules, 0o600); err != nil {
		return nil, err
	}
	return c, errors.Join(
		os.WriteFile(c.secret(), []byte(c.secretText), 0o600),
		os.WriteFile(c.alienSecret(), []byte(rand.Text()), 0o600))
}

func (c *Cluster) rules() string  { return filepath.Join(c.Dir, "rules.yaml") }
func (c *Cluster) secret() string { return filepath.Join(c.Dir, "secret") }

func (c *Cluster) alienSecret() string { return filepath.Join(c.Dir, "alien-secret") }

func (c *Cluster) closing() bool { return c.ctx.Err() != nil }

// Close kills what still runs, waits until it is gone, and ends what was made
// for it.
func (c *Cluster) Close() error {
	c.stop()
	c.Group.Kill()
	c.probing.Wait()
	for _, n := range c.Nodes() {
		n.http.CloseIdleConnections()
	}
	return errors.Join(c.Network.Close(), c.Cgroups.Close(), c.Names.Close())
}

// idle is how many connections to a node are kept for its clients.
const idle = 256

// idleTime is for how long. Go opens connections that it may not use, and a node closes those after five
// seconds: a check that is sent just then is lost.
const idleTime = 3 * time.Second

// Add makes a place for one more node, which does not run yet. The zero Variant is
// a node like all others.
func (c *Cluster) Add(s Variant) (*Node, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	number := len(c.nodes)
	name := cmp.Or(s.HostName, fmt.Sprintf("node-%d", number))
	place, err := c.Network.Place(number)
	if err != nil {
		return nil, err
	}
	group, err := c.Cgroups.Group(name)
	if err != nil {
		return nil, err
	}
	view, err := c.dataOf(name)
	if err != nil {
		return nil, err
	}
	n := &Node{
		Number:  number,
		Name:    name,
		Variant: s,
		cluster: c,
		place:   place,
		group:   group,
		view:    view,
		http:    &http.Client{Transport: &http.Transport{DialContext: place.Dial, MaxIdleConnsPerHost: idle, IdleConnTimeout: idleTime}},
	}
	c.nodes = append(c.nodes, n)
	c.probing.Go(func() { n.probe(c.ctx) })
	return n, nil
}

// Nodes lists all nodes that ever were.
func (c *Cluster) Nodes() []*Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.nodes)
}

// Running lists the members that run and were not told to end.
func (c *Cluster) Running() []*Node {
	return slices.DeleteFunc(c.Nodes(), func(n *Node) bool { return n.outside() || !n.Running() })
}

// Endpoints lists where a load balancer would send clients now.
func (c *Cluster) Endpoints() []load.Endpoint {
	var all []load.Endpoint
	for _, n := range c.Nodes() {
		if n.Ready() && !n.outside() {
			all = append(all, n.endpoint())
		}
	}
	return all
}

// Start runs nodes at once. ahead sets their monotonic clocks forward.
func (c *Cluster) Start(ahead time.Duration, nodes ...*Node) error {
	members := append(c.Running(), nodes...)
	for _, n := range nodes {
		if err := n.start(c.joinAddresses(n, members), ahead); err != nil {
			return err
		}
	}
	return nil
}

// joinAddresses are what n is told to join: the members that run or start with it, unless
// the configuration says otherwise.
func (c *Cluster) joinAddresses(n *Node, members []*Node) (all []string) {
	if c.Names != nil {
		return []string{net.JoinHostPort(names.Name, GossipPort)}
	}
	if c.Static {
		members = c.Nodes()
	}
	for _, m := range Of(n.Region, members) {
		if m != n {
			all = append(all, m.Gossip())
		}
	}
	return all
}
