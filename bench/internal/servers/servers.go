// Package servers runs the separate cluster of the benchmarks whose instances have RINGLIMIT_SERVERS.
package servers

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"syscall"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// Size is the number of servers.
const Size = 3

// host returns the IP address of a server. Each has its own, so that it gets its ports back after a restart.
func host(server int) string { return fmt.Sprint("127.0.77.", server+1) }

// Addresses returns the addresses of the servers' gRPC ports.
func Addresses() (all []string) {
	for i := range Size {
		all = append(all, host(i)+":7701")
	}
	return all
}

// List returns the value of RINGLIMIT_SERVERS.
func List() string { return strings.Join(Addresses(), ",") }

// A Cluster is three processes of "ringlimit serve" with the default settings.
type Cluster struct {
	launch.Group
	binary, secret string
	nodes          [Size]launch.Node
}

// Start returns a cluster that has settled. Call Kill to end it.
func Start(ctx context.Context, binary string) (_ *Cluster, err error) {
	c := &Cluster{binary: binary, secret: rand.Text() + rand.Text()}
	for i := 0; i < Size && err == nil; i++ {
		err = c.start(i)
	}
	if err == nil {
		err = c.settle(ctx)
	}
	if err != nil {
		c.Kill()
		return nil, err
	}
	return c, nil
}

func (c *Cluster) start(i int) error {
	command := launch.Serve(c.binary, "--name", fmt.Sprint("server-", i), "--http", host(i)+":7700",
		"--grpc", Addresses()[i], "--peer", host(i)+":7702", "--gossip", host(i)+":7703", "--admin", host(i)+":7704")
	for seed := range Size {
		command.Args = append(command.Args, "--join", host(seed)+":7703")
	}
	p, err := c.Launch(command.With("RINGLIMIT_SECRET=" + c.secret))
	c.nodes[i] = launch.Node{Process: p, Name: fmt.Sprint("server-", i), HTTP: host(i) + ":7700", Admin: host(i) + ":7704"}
	return err
}

func (c *Cluster) settle(ctx context.Context) error {
	for _, n := range c.nodes {
		if err := n.AwaitStatus(ctx, "http://"+n.HTTP+"/readyz", http.StatusOK); err != nil {
			return err
		}
	}
	return launch.Settle(ctx, c.nodes[:], Size, true)
}

// RollingRestart restarts one server after the other, and lets the cluster settle after each.
func (c *Cluster) RollingRestart(ctx context.Context) error {
	for i := range Size {
		if err := c.restart(ctx, i); err != nil {
			return fmt.Errorf("restarting server %d: %w", i, err)
		}
	}
	return nil
}

func (c *Cluster) restart(ctx context.Context, i int) error {
	old := c.nodes[i]
	if err := old.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-old.Done():
	case <-ctx.Done():
		return ctx.Err()
	}
	if code := old.ExitCode(); code != 0 {
		return fmt.Errorf("it has exited with code %d:\n%s", code, &old.Stderr)
	}
	if err := c.start(i); err != nil {
		return err
	}
	return c.settle(ctx)
}
