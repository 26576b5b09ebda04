// Package dev runs a whole cluster in one process, for `ringlimit dev`.
package dev

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/examples"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/nodeconfig"
	"github.com/ringlimit/ringlimit/internal/server/rulefile"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// PortsPerNode is the distance between the first ports of two nodes.
const PortsPerNode = 10

// startTimeout is how long the nodes may take to find each other.
const startTimeout = 20 * time.Second

// Options describe a cluster.
type Options struct {
	Nodes    int
	BasePort int    // the first port of the first node
	SPOE     bool   // also serve HAProxy's protocol
	Rules    string // the rule file; empty for the built-in example
	Deadline time.Duration
	// Container also accepts clients and operators from outside the container, and treats them as local.
	// See [CheckContainer].
	Container bool
}

// Cluster is a cluster of servers on loopback. The others join the first one.
type Cluster struct {
	servers []*server.Server
}

// New reads the rules and prepares the servers. audit gets the changes of rules.
func New(o Options, log, audit *slog.Logger) (*Cluster, error) {
	return newCluster(o, o.settings, log, audit)
}

func newCluster(o Options, settingsOf func(node int) *settings.Settings, log, audit *slog.Logger) (*Cluster, error) {
	file, set, err := o.readRules(log)
	if err != nil {
		return nil, err
	}
	// Only this machine can reach the nodes, so the addresses that it forwards may be exempt.
	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{TrustedProxies: []string{"private"}})
	if err != nil {
		return nil, err
	}
	opts := server.Options{Log: log, AuditLog: audit, Identity: identity}
	if o.Container {
		opts.Listen = listenInContainer
	}
	opts.Rules = set
	opts.RuleFile = file
	c := new(Cluster)
	for n := range o.Nodes {
		s := settingsOf(n)
		srv, err := server.New(s, opts)
		if err != nil {
			return nil, err
		}
		c.servers = append(c.servers, srv)
		opts.RuleFile = nil // the first node applies changes for all
	}
	return c, nil
}

// readRules returns the initial rules, and their file if there is one.
func (o Options) readRules(log *slog.Logger) (*rulefile.File, *rules.Set, error) {
	if o.Rules == "" {
		set, err := rules.Parse("examples/rules.yaml", []byte(examples.Rules))
		return nil, set, err
	}
	file, set, err := nodeconfig.OpenRules(settings.Default(), rulefile.Source{Name: o.Rules}, log)
	if err != nil {
		return nil, nil, err
	}
	file.LogWarnings(set) // first, because each global rule seems to be a mistake without the regions
	file.IgnoreRegions = true
	return file, rulefile.WithoutRegions(set), nil
}

// settings returns the settings of node n.
func (o Options) settings(n int) *settings.Settings {
	s := settings.Default()
	s.Name = fmt.Sprintf("node-%d", n)
	s.Deadline = o.Deadline
	s.ShutdownDelay = 0 // there is no load balancer to wait for
	listenAt := func(setting string, offset int) string {
		s.Origins[setting] = "--base-port"
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(o.BasePort+n*PortsPerNode+offset))
	}
	s.HTTP = listenAt("http", 0)
	s.GRPC = listenAt("grpc", 1)
	s.Peer = listenAt("peer", 2)
	s.Gossip = listenAt("gossip", 3)
	s.Admin = listenAt("admin", 4)
	if o.SPOE {
		s.SPOE = listenAt("spoe", 6)
	}
	if n > 0 {
		s.Join = []string{o.settings(0).Gossip}
	}
	return s
}

// Run runs all servers until ctx ends or one fails. It calls ready when each node sees all others and holds its share of
// the partitions. Before that, nodes could decide by different rings.
func (c *Cluster) Run(ctx context.Context, ready func([]server.Addresses) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, srv := range c.servers {
		group.Go(func() error { return srv.Run(ctx) })
	}
	group.Go(func() error {
		deadline := time.Now().Add(startTimeout)
		for !c.isReady() {
			if timing.Sleep(ctx, 20*time.Millisecond) != nil {
				return nil //nolint:nilerr // a stop while starting is not a failure
			}
			if time.Now().After(deadline) {
				return errors.New("timed out waiting for the nodes to find each other")
			}
		}
		return ready(each.Map(c.servers, (*server.Server).Addresses))
	})
	return group.Wait()
}

// isReady reports whether every node is ready and sees all nodes serve.
func (c *Cluster) isReady() bool {
	for _, srv := range c.servers {
		if srv.Ready() != nil {
			return false
		}
		serving := 0
		for _, m := range srv.Node().Members() {
			if m.State == membership.Serving {
				serving++
			}
		}
		if serving != len(c.servers) {
			return false
		}
	}
	return true
}
