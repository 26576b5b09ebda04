package testbed

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A Cluster has nodes that run the same command.
type Cluster struct {
	Group   *launch.Group
	Command launch.Command
	Nodes   []launch.Node

	started int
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
