package main

import (
	"context"
	"errors"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// startRedis starts a primary and a replica, and waits until writes reach the replica.
func (s *side) startRedis(ctx context.Context) (err error) {
	if _, s.redis, err = s.bed.StartRedis(ctx); err != nil {
		return err
	}
	replica, _, err := s.bed.StartRedis(ctx, "--replicaof", "127.0.0.1", launch.Port(s.redis))
	if err != nil {
		return err
	}
	client := redis.NewClient(&redis.Options{Addr: s.redis, PoolSize: 1}) // WAIT covers only its own connection
	defer func() { _ = client.Close() }()
	return replica.Await(ctx, func(ctx context.Context) error {
		written := client.Incr(ctx, "probe")
		replicated := client.Do(ctx, "wait", 1, 0)
		return errors.Join(written.Err(), replicated.Err())
	})
}

// startNodes starts three separate nodes if the side uses ringlimit, and returns their HTTP addresses, separated by commas.
func (s *side) startNodes(ctx context.Context) (addresses string, err error) {
	if !s.limiter.isRinglimit() {
		return "", nil
	}
	cluster, err := s.bed.NewCluster(ctx, s.workspace.dir)
	if err != nil {
		return "", err
	}
	err = cluster.Grow(ctx, 3)
	s.nodes = cluster.Nodes
	return strings.Join(each.Map(s.nodes, func(n launch.Node) string { return n.HTTP }), ","), err
}
