package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

func (s *side) startGo(context.Context) error {
	if s.limiter.isRinglimit() {
		return s.startEmbedded()
	}
	args := []string{s.workspace.built("plain"), "--redis", s.redis}
	if s.limiter == redisWait {
		args = append(args, "--wait")
	}
	return s.startReplicas(launch.Command{Args: args}, "--listen")
}

// startEmbedded starts replicas that form a cluster. The node of a single replica is alone, and opens no port.
func (s *side) startEmbedded() error {
	n := s.service.replicas
	free, err := launch.FreeAddresses(3 * n)
	if err != nil {
		return err
	}
	listen, admin, gossip := free[:n], free[n:2*n], free[2*n:]
	cluster := []string{
		"RINGLIMIT_JOIN=" + gossip[0],
		"RINGLIMIT_EXPECT=" + strconv.Itoa(n),
		"RINGLIMIT_SECRET=" + rand.Text(),
		"RINGLIMIT_PEER=" + launch.AnyPort,
	}
	for i := range n {
		name := fmt.Sprint("node-", i+1)
		command := launch.Command{
			Args: []string{s.workspace.built("embedded"), "--listen", listen[i], "--admin", admin[i]},
			Env:  []string{"RINGLIMIT_NAME=" + name, "RINGLIMIT_TRUSTED_PROXIES=127.0.0.1"},
		}
		if s.limiter == ringlimitAsync {
			command.Args = append(command.Args, "--async")
		}
		if n > 1 {
			command = command.With(cluster...).With("RINGLIMIT_GOSSIP=" + gossip[i])
		}
		if err := s.startReplica(command, listen[i]); err != nil {
			return err
		}
		s.nodes = append(s.nodes, launch.Node{Process: s.replicas[i].Process, Name: name, Admin: admin[i]})
	}
	return nil
}

func (s *side) startNodeJS(ctx context.Context) error {
	nodes, err := s.startNodes(ctx)
	if err != nil {
		return err
	}
	command := launch.Command{
		Args: []string{"node", s.workspace.built("node/bench/service.js"), "--redis", s.redis, "--nodes", nodes},
		Env:  []string{"NODE_ENV=production", "NODE_PATH=" + s.workspace.source("sdk/node/node_modules")},
	}
	if s.limiter == ringlimitAsync {
		command.Args = append(command.Args, "--async")
	}
	return s.startReplicas(command, "--listen")
}

func (s *side) startPython(ctx context.Context) error {
	nodes, err := s.startNodes(ctx)
	if err != nil {
		return err
	}
	var storage string
	switch s.limiter {
	case redisReplica:
		storage = "redis://" + s.redis
	case ringlimit:
		storage = "ringlimit://" + nodes
	case ringlimitAsync:
		storage = "ringlimit://" + nodes + "?durability=async"
	}
	app := fmt.Sprintf("service:create_app(%q)", storage)
	command := launch.Command{
		Args: []string{s.workspace.built("python/bin/gunicorn"), app, "--threads", "4", "--keep-alive", "3600", "--no-control-socket"},
		Env:  []string{"PYTHONPATH=src:bench"},
		Dir:  s.workspace.source("sdk/python"),
	}
	if err := s.startReplicas(command, "--bind"); err != nil {
		return err
	}
	return s.awaitWorkers(ctx)
}

// awaitWorkers reads the process IDs that gunicorn's workers print. A worker exits when its parent is gone.
func (s *side) awaitWorkers(ctx context.Context) error {
	for _, r := range s.replicas {
		var pid int
		err := r.Await(ctx, func(context.Context) error {
			_, err := fmt.Sscan(r.Stdout.String(), &pid)
			return err
		})
		if err != nil {
			return err
		}
		s.workers = append(s.workers, pid)
	}
	return nil
}

// startReplicas runs the command once for each replica, and passes a free address in addressFlag.
func (s *side) startReplicas(command launch.Command, addressFlag string) error {
	addresses, err := launch.FreeAddresses(s.service.replicas)
	if err != nil {
		return err
	}
	common := command.Args
	for _, address := range addresses {
		command.Args = append(common, addressFlag, address)
		if err := s.startReplica(command, address); err != nil {
			return err
		}
	}
	return nil
}

func (s *side) startReplica(command launch.Command, address string) error {
	process, err := s.bed.Launch(command)
	if err != nil {
		return err
	}
	conns := 2 * s.service.callers / s.service.replicas // a replica often has more than its share of the callers
	s.replicas = append(s.replicas, newReplica(process, address, conns))
	return nil
}
