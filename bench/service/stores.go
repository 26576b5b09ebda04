package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// startRedis starts a primary and a replica, and waits until writes reach the replica.
func (s *side) startRedis(ctx context.Context) error {
	program, err := testbed.Redis.Find()
	if err != nil {
		return err
	}
	if _, s.redis, err = s.bed.StartRedis(ctx, program); err != nil {
		return err
	}
	replica, _, err := s.bed.StartRedis(ctx, program, "--replicaof", "127.0.0.1", launch.Port(s.redis))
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

// startNodes starts three separate nodes if the side uses ringlimit, and returns their HTTP addresses.
func (s *side) startNodes(ctx context.Context) (addresses []string, err error) {
	if !s.limiter.isRinglimit() {
		return nil, nil
	}
	program, err := testbed.BuildRinglimit(ctx, s.workspace.dir) // does nothing if the program is up to date
	if err != nil {
		return nil, err
	}
	command := launch.Serve(program).With("RINGLIMIT_SECRET=" + rand.Text())
	for i := range 3 {
		n, err := s.bed.Group.StartNode(ctx, command.With("RINGLIMIT_NAME="+nodeName(i)), s.nodes...)
		if err != nil {
			return nil, err
		}
		s.nodes = append(s.nodes, n)
		addresses = append(addresses, n.HTTP)
	}
	return addresses, nil
}

func nodeName(i int) string { return fmt.Sprint("node-", i+1) }
