package launch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/testkit/promtext"
)

// Program is the package of the ringlimit program.
const Program = "github.com/ringlimit/ringlimit/cmd/ringlimit"

// Build compiles ringlimit from the module that contains the directory source, and returns binary.
func Build(ctx context.Context, source, binary string, flags ...string) (string, error) {
	return BuildPackage(ctx, source, Program, binary, flags...)
}

// BuildPackage is like [Build], but compiles another program of the module.
func BuildPackage(ctx context.Context, source, pkg, binary string, flags ...string) (string, error) {
	args := append([]string{"build", "-o", binary}, flags...)
	cmd := exec.CommandContext(ctx, "go", append(args, pkg)...)
	cmd.Dir = source
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("cannot build %s: %w\n%s", pkg, err, out)
	}
	return binary, nil
}

// ServiceEnv returns the variables with which Envoy's rate limit service, or `ringlimit ratelimit`, reads the directory
// root and listens on the default ports of host.
func ServiceEnv(root, host string) []string {
	return []string{"RUNTIME_ROOT=" + root, "USE_STATSD=false", "HOST=" + host, "GRPC_HOST=" + host, "DEBUG_HOST=" + host}
}

// Serve returns the command for `ringlimit serve` on free loopback ports.
func Serve(program string, flags ...string) Command {
	return nodeCommand(program, "serve", flags, []string{"RINGLIMIT_HTTP=" + AnyPort, "RINGLIMIT_GRPC=" + AnyPort})
}

// RateLimit returns the command for `ringlimit ratelimit` on free loopback ports. See [ServiceEnv] for root.
func RateLimit(program, root string) Command {
	env := append(ServiceEnv(root, "127.0.0.1"), "PORT=0", "GRPC_PORT=0", "DEBUG_PORT=0")
	return nodeCommand(program, "ratelimit", nil, env)
}

func nodeCommand(program, subcommand string, flags, env []string) Command {
	return Command{
		Args: append([]string{program, subcommand, "--output", "json"}, flags...),
		Env:  append(env, "RINGLIMIT_PEER="+AnyPort, "RINGLIMIT_GOSSIP="+AnyPort, "RINGLIMIT_ADMIN="+AnyPort),
	}
}

// With returns a copy of the command that has more variables.
func (c Command) With(env ...string) Command {
	c.Env = slices.Concat(c.Env, env)
	return c
}

// A Node is a ringlimit process, with the name and the addresses that it prints when it starts.
type Node struct {
	*Process `json:"-"`

	Name, HTTP, GRPC, SPOE, Admin, Peer, Gossip, Region string
}

// StartNode launches a command from [Serve] or [RateLimit], and waits until the node has printed its addresses. The
// node joins the cluster of the first node in cluster, if there is one.
func (g *Group) StartNode(ctx context.Context, c Command, cluster ...Node) (Node, error) {
	if len(cluster) > 0 {
		c = c.With("RINGLIMIT_JOIN=" + cluster[0].Gossip)
	}
	p, err := g.Launch(c)
	if err != nil {
		return Node{}, err
	}
	n := Node{Process: p}
	err = p.Await(ctx, func(context.Context) error {
		line, _, _ := strings.Cut(p.Stdout.String(), "\n")
		if json.Unmarshal([]byte(line), &n) != nil || n.Gossip == "" {
			return errors.New("it has not printed its addresses")
		}
		return nil
	})
	return n, err
}

// Metrics returns the node's metrics.
func (n Node) Metrics(ctx context.Context) (promtext.Metrics, error) {
	page, err := Get(ctx, "http://"+n.Admin+"/metrics", http.StatusOK)
	if err != nil {
		return nil, err
	}
	return promtext.Parse(strings.NewReader(page))
}

// Settle waits until each node sees the given number of members, and has all of its partitions. With replicas, it
// also waits until each partition has a replica, for which the cluster needs two owners.
func Settle(ctx context.Context, nodes []Node, members int, replicas bool) error {
	wanted := map[string]int{"ringlimit_members": members, "ringlimit_partitions_acquiring": 0}
	if replicas {
		wanted["ringlimit_partitions_unguarded"] = 0
	}
	for _, n := range nodes {
		err := n.Await(ctx, func(ctx context.Context) error { return n.hasMetrics(ctx, wanted) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (n Node) hasMetrics(ctx context.Context, wanted map[string]int) error {
	metrics, err := n.Metrics(ctx)
	if err != nil {
		return err
	}
	for name, value := range wanted {
		series := metrics.Named(name)
		if len(series) == 0 || series.Sum() != int64(value) {
			return fmt.Errorf("the metrics of %s lack \"%s %d\"", n.Name, name, value)
		}
	}
	return nil
}
