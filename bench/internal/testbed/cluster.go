package testbed

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/testkit/promtext"
)

// A Cluster has nodes that run the same command.
type Cluster struct {
	Group   *launch.Group
	Command launch.Command
	Nodes   []launch.Node

	started int
}

// NewCluster builds ringlimit into dir, unless it is up to date there. It returns an empty cluster whose nodes will have a
// secret, and otherwise the default settings.
func (b *Bed) NewCluster(ctx context.Context, dir string) (*Cluster, error) {
	program, err := BuildRinglimit(ctx, dir)
	if err != nil {
		return nil, err
	}
	return &Cluster{Group: &b.Group, Command: launch.Serve(program).With("RINGLIMIT_SECRET=" + rand.Text())}, nil
}

// Add starts a node with some variables of its own, and waits until it is ready.
func (c *Cluster) Add(ctx context.Context, env ...string) error {
	c.started++
	command := c.Command.With(fmt.Sprint("RINGLIMIT_NAME=node-", c.started)).With(env...)
	n, err := c.Group.StartNode(ctx, command, c.Nodes...)
	if err != nil {
		return err
	}
	c.Nodes = append(c.Nodes, n)
	return nil
}

// Grow adds nodes, and lets the cluster settle.
func (c *Cluster) Grow(ctx context.Context, count int) error {
	for range count {
		if err := c.Add(ctx); err != nil {
			return err
		}
	}
	return c.Settle(ctx)
}

// Settle waits until every node has its partitions, and every partition has a replica.
func (c *Cluster) Settle(ctx context.Context) error {
	return launch.Settle(ctx, c.Nodes, len(c.Nodes), true)
}

// Metrics returns the series of all nodes.
func Metrics(ctx context.Context, nodes []launch.Node) (all promtext.Metrics, err error) {
	for _, n := range nodes {
		metrics, err := n.Metrics(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, metrics...)
	}
	return all, nil
}
