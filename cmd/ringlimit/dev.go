package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/examples"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
)

// Limits of `dev`, and the number of ports for each node.
const (
	maxDevNodes  = 50
	portsPerNode = 10
	settleTime   = 20 * time.Second
)

type devOptions struct {
	spoe            bool
	nodes, basePort int
	rules           string
	deadline        time.Duration
}

func (c *command) dev() *cobra.Command {
	var o devOptions
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a whole cluster in one process, to try things out",
		Long: `Run a whole cluster in one process, to try things out, until SIGTERM or SIGINT.

Node i listens on loopback: HTTP on port 7700 + 10·i, gRPC, peer, gossip and
admin on the four ports after it. A changed rule file is applied; so are changes
at any admin port.`,
		Args: exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, err := c.logger(slog.LevelWarn)
			if err != nil {
				return err
			}
			audit, err := c.logger(slog.LevelInfo) // changes of rules are logged even here
			if err != nil {
				return err
			}
			instances, err := o.instances(log, audit)
			if err != nil {
				return err
			}
			return c.runCluster(cmd.Context(), instances)
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.nodes, "nodes", 3, "how many nodes")
	f.IntVar(&o.basePort, "base-port", 7700, "first port of the first node")
	f.StringVar(&o.rules, "rules", "", "rule file (default: the built-in example)")
	f.BoolVar(&o.spoe, "spoe", false, "also be an agent for HAProxy, at the seventh port of each node: 7706, 7716, …")
	f.DurationVar(&o.deadline, "deadline", defaultSettings().deadline, "how long a check may take; a machine that is busy with other things needs more")
	acceptSpellings(f)
	c.addLogFormat(cmd)
	return cmd
}

// instances returns the nodes to run. The others join the first one.
func (o devOptions) instances(log, audit *slog.Logger) ([]*instance, error) {
	if o.nodes < 1 || o.nodes > maxDevNodes {
		return nil, fmt.Errorf("--nodes: must be from 1 to %d", maxDevNodes)
	}
	if last := 65535 - o.nodes*portsPerNode; o.basePort < 1 || o.basePort > last {
		return nil, fmt.Errorf("--base-port: must be from 1 to %d for %d nodes", last, o.nodes)
	}
	if o.deadline <= 0 {
		return nil, errors.New("--deadline: must be positive")
	}
	file, set, err := o.ruleset(log)
	if err != nil {
		return nil, err
	}
	identity, err := devIdentity()
	if err != nil {
		return nil, err
	}
	names, secrets := rules.PlainNames, new(secretsInUse)
	if len(set.SecretClients()) > 0 { // a file for nodes that hash names, which need a secret
		names, secrets.read = rules.HashedNames, [][]byte{[]byte(rand.Text())}
	}
	var all []*instance
	for n := range o.nodes {
		s := o.settings(n)
		s.names = names.String()
		i := &instance{settings: s, from: devOrigins(), name: s.name, secrets: secrets, identity: identity, rules: set, log: log.With("node", s.name), audit: audit.With("node", s.name)}
		if n == 0 {
			i.file = file // one node applies it for all
		}
		all = append(all, i)
	}
	return all, nil
}

// devIdentity trusts proxies on this machine. Nobody else can reach the nodes, and without
// trust all clients of a gateway would count as one.
func devIdentity() (*httpfront.Identity, error) {
	return httpfront.NewIdentity(httpfront.IdentityConfig{TrustedProxies: []string{"127.0.0.0/8", "::1"}})
}

// ruleset returns the initial rules, and their file if there is one.
func (o devOptions) ruleset(log *slog.Logger) (*ruleFile, *rules.Set, error) {
	if o.rules == "" {
		set, err := rules.Parse("examples/rules.yaml", []byte(examples.Rules))
		return nil, set, err
	}
	return devOrigins().openRules(ruleSource{name: o.rules, alone: true}, log)
}

// devOrigins says that all addresses come from --base-port.
func devOrigins() origins {
	o := origins{"spoe": "--base-port"}
	for _, a := range defaultSettings().addresses() {
		o[a.setting] = "--base-port"
	}
	return o
}

func (o devOptions) settings(n int) *settings {
	s := defaultSettings()
	s.name, s.deadline = fmt.Sprintf("node-%d", n), o.deadline
	port := o.basePort + n*portsPerNode
	for i, a := range []*string{&s.http, &s.grpc, &s.peer, &s.gossip, &s.admin} {
		*a = net.JoinHostPort("127.0.0.1", strconv.Itoa(port+i))
	}
	if o.spoe {
		s.spoe = net.JoinHostPort("127.0.0.1", strconv.Itoa(port+6))
	}
	if n > 0 {
		s.join = []string{o.settings(0).gossip}
	}
	return s
}

// runCluster runs all instances until ctx ends or one fails. It prints their addresses when
// each node sees all others and holds its share of the partitions: before that, nodes could
// decide by different rings.
func (c *command) runCluster(ctx context.Context, instances []*instance) error {
	group, ctx := errgroup.WithContext(ctx)
	l := &devCluster{all: make(chan struct{}), nodes: make([]*ringlimit.Node, len(instances)), listeners: make([]*listeners, len(instances))}
	for n, i := range instances {
		group.Go(func() error {
			return i.run(ctx, func(node *ringlimit.Node, d *listeners) { l.add(n, node, d) })
		})
	}
	group.Go(func() error {
		settled, err := l.waitReady(ctx)
		if !settled {
			return err
		}
		all := l.addresses()
		return c.out.print(map[string]any{"nodes": all}, all.text)
	})
	return group.Wait()
}

// devCluster collects the nodes of a cluster as they start.
type devCluster struct {
	mu        sync.Mutex
	up        int
	all       chan struct{} // closed when all nodes are up, and the lists complete
	nodes     []*ringlimit.Node
	listeners []*listeners
}

func (l *devCluster) add(n int, node *ringlimit.Node, d *listeners) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.nodes[n] != nil {
		return // it was up, and serves now
	}
	l.nodes[n], l.listeners[n] = node, d
	if l.up++; l.up == len(l.nodes) {
		close(l.all)
	}
}

// waitReady waits until every node is ready and sees all nodes serve. false without an error
// means that ctx has ended.
func (l *devCluster) waitReady(ctx context.Context) (bool, error) {
	deadline := time.NewTimer(settleTime)
	defer deadline.Stop()
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for all := l.all; ; {
		select {
		case <-ctx.Done():
			return false, nil
		case <-deadline.C:
			return false, errors.New("the nodes have not found each other in time")
		case <-all:
			all = nil // received; from now on only check
		case <-ticker.C:
			if all == nil && l.ready() {
				return true, nil
			}
		}
	}
}

func (l *devCluster) ready() bool {
	for _, node := range l.nodes {
		if node.Ready() != nil {
			return false
		}
		serving := 0
		for _, m := range node.Members() {
			if m.State == membership.Serving {
				serving++
			}
		}
		if serving != len(l.nodes) {
			return false
		}
	}
	return true
}

func (l *devCluster) addresses() (all addressList) {
	for n, node := range l.nodes {
		all = append(all, addressesOf(node, l.listeners[n]))
	}
	return all
}

type addressList []addresses

func (l addressList) text(w io.Writer) {
	rows := [][]string{{"NODE", "HTTP", "GRPC", "PEER", "GOSSIP", "ADMIN"}}
	for _, a := range l {
		rows = append(rows, []string{a.Name, a.HTTP, a.GRPC, a.Peer, a.Gossip, a.Admin})
	}
	table(w, rows)
	fmt.Fprintf(w, `
Ask any node; they count together:

  curl -d '{"key":"alice"}' -H 'Content-Type: application/json' http://%s/v1/check

See who is refused: http://%s/

Ctrl-C stops them.
`, l[len(l)-1].HTTP, l[0].Admin)
}
