package search

import (
	"context"
	"fmt"
)

// maxRunning is how many searches a node runs at a time.
const maxRunning = 2

// A Queue bounds the searches that a node runs. Each search scans all counters on all nodes, so a program that asked for
// one with each request would otherwise take the CPU from checks. A Queue is safe for concurrent use.
type Queue struct {
	running chan struct{}
}

// NewQueue returns an empty Queue.
func NewQueue() *Queue { return &Queue{running: make(chan struct{}, maxRunning)} }

// Run waits for its turn, and then calls [Run].
func (queue *Queue) Run(ctx context.Context, cluster Cluster, q *Query) (Result, error) {
	select {
	case queue.running <- struct{}{}:
	case <-ctx.Done():
		return Result{}, fmt.Errorf("the node is busy with other searches: %w", ctx.Err())
	}
	defer func() { <-queue.running }()
	return Run(ctx, cluster, q)
}
