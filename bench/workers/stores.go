package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const clusterSize = 3

// stores starts each server that keeps limits when the first trial needs it.
type stores struct {
	bed testbed.Bed

	redis  string
	steady *testbed.Cluster
	// moving has a node that owns nothing, which the workers call, and a single owner. To replace that owner moves every
	// counter, whereas a rolling restart would move a counter only now and then.
	moving *testbed.Cluster
}

func (s *stores) addresses(ctx context.Context, p protocol, hasHandoffs bool) (_ []string, err error) {
	if p == redisProtocol {
		if s.redis == "" {
			_, s.redis, err = s.bed.StartRedis(ctx)
		}
		return []string{s.redis}, err
	}
	start := s.startSteady
	if hasHandoffs {
		start = s.startMoving
	}
	nodes, err := start(ctx)
	return each.Map(nodes, p.addressOf), err
}

func (s *stores) startSteady(ctx context.Context) (_ []launch.Node, err error) {
	if s.steady != nil {
		return s.steady.Nodes, nil
	}
	s.steady, err = s.bed.NewCluster(ctx, s.bed.Dir)
	if err != nil {
		return nil, err
	}
	err = s.steady.Grow(ctx, clusterSize)
	return s.steady.Nodes, err
}

func (s *stores) startMoving(ctx context.Context) (_ []launch.Node, err error) {
	if s.moving != nil {
		return s.moving.Nodes[1:], nil
	}
	s.moving, err = s.bed.NewCluster(ctx, s.bed.Dir)
	if err != nil {
		return nil, err
	}
	if err := s.moving.Add(ctx); err != nil {
		return nil, err
	}
	if err := s.moving.Add(ctx, "RINGLIMIT_OWNER=false"); err != nil {
		return nil, err
	}
	return s.moving.Nodes[1:], launch.Settle(ctx, s.moving.Nodes, 2, false)
}

// handOffUntil replaces the owner of the moving cluster again and again.
func (s *stores) handOffUntil(ctx context.Context, end time.Time) error {
	if s.moving == nil {
		return nil
	}
	for next := time.Now().Add(handoffInterval); next.Before(end); next = next.Add(handoffInterval) {
		if err := timing.Sleep(ctx, time.Until(next)); err != nil {
			return err
		}
		if err := replaceFirst(ctx, s.moving); err != nil {
			return fmt.Errorf("replacing the owner: %w", err)
		}
	}
	return nil
}

// replaceFirst starts a node, and then stops the first node gracefully. The new node takes its place in the list.
func replaceFirst(ctx context.Context, c *testbed.Cluster) error {
	if err := c.Grow(ctx, 1); err != nil {
		return err
	}
	old := c.Nodes[0]
	last := len(c.Nodes) - 1
	c.Nodes[0] = c.Nodes[last]
	c.Nodes = c.Nodes[:last]
	if err := old.Signal(syscall.SIGINT); err != nil {
		return err
	}
	select {
	case <-old.Done():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
