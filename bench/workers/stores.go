package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

const clusterSize = 3

// stores starts each server that keeps limits when the first trial needs it.
type stores struct {
	bed       testbed.Bed
	ringlimit string // the program

	redis  string
	steady *cluster
	// moving has a node that owns nothing, which the workers call, and a single owner. To replace that owner moves every
	// counter, whereas a rolling restart would move a counter only now and then.
	moving *cluster
}

func (s *stores) addresses(ctx context.Context, p protocol, hasHandoffs bool) (addresses []string, err error) {
	if p == redisProtocol {
		err := s.startRedis(ctx)
		return []string{s.redis}, err
	}
	if s.ringlimit == "" {
		s.ringlimit, err = testbed.BuildRinglimit(ctx, s.bed.Dir)
		if err != nil {
			return nil, err
		}
	}
	start := s.startSteady
	if hasHandoffs {
		start = s.startMoving
	}
	nodes, err := start(ctx)
	for _, n := range nodes {
		addresses = append(addresses, p.addressOf(n))
	}
	return addresses, err
}

func (s *stores) startRedis(ctx context.Context) error {
	if s.redis != "" {
		return nil
	}
	program, err := testbed.Redis.Find()
	if err != nil {
		return err
	}
	_, s.redis, err = s.bed.StartRedis(ctx, program)
	return err
}

func (s *stores) startSteady(ctx context.Context) ([]launch.Node, error) {
	if s.steady != nil {
		return s.steady.nodes, nil
	}
	s.steady = s.newCluster()
	for range clusterSize {
		if err := s.steady.add(ctx); err != nil {
			return nil, err
		}
	}
	return s.steady.nodes, launch.Settle(ctx, s.steady.nodes, clusterSize, true)
}

func (s *stores) startMoving(ctx context.Context) ([]launch.Node, error) {
	if s.moving != nil {
		return s.moving.nodes[1:], nil
	}
	s.moving = s.newCluster()
	if err := s.moving.add(ctx); err != nil {
		return nil, err
	}
	if err := s.moving.add(ctx, "RINGLIMIT_OWNER=false"); err != nil {
		return nil, err
	}
	return s.moving.nodes[1:], launch.Settle(ctx, s.moving.nodes, 2, false)
}

// handOffUntil replaces the owner of the moving cluster again and again.
func (s *stores) handOffUntil(ctx context.Context, end time.Time) error {
	if s.moving == nil {
		return nil
	}
	for next := time.Now().Add(handoffInterval); next.Before(end); next = next.Add(handoffInterval) {
		if err := wait.Sleep(ctx, time.Until(next)); err != nil {
			return err
		}
		if err := s.moving.replaceFirst(ctx); err != nil {
			return fmt.Errorf("replacing the owner: %w", err)
		}
	}
	return nil
}

type cluster struct {
	group   *launch.Group
	command launch.Command
	nodes   []launch.Node
	started int
}

func (s *stores) newCluster() *cluster {
	return &cluster{group: s.bed.Group, command: launch.Serve(s.ringlimit).With("RINGLIMIT_SECRET=" + rand.Text())}
}

func (c *cluster) add(ctx context.Context, env ...string) error {
	c.started++
	command := c.command.With(fmt.Sprint("RINGLIMIT_NAME=node-", c.started)).With(env...)
	n, err := c.group.StartNode(ctx, command, c.nodes...)
	if err != nil {
		return err
	}
	c.nodes = append(c.nodes, n)
	return nil
}

// replaceFirst starts a node, and then stops the first node gracefully. The new node takes its place in the list.
func (c *cluster) replaceFirst(ctx context.Context) error {
	if err := c.add(ctx); err != nil {
		return err
	}
	if err := launch.Settle(ctx, c.nodes, len(c.nodes), true); err != nil {
		return err
	}
	old := c.nodes[0]
	last := len(c.nodes) - 1
	c.nodes[0] = c.nodes[last]
	c.nodes = c.nodes[:last]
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
