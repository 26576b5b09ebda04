package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// startRedisAlone gives each caller its own connection, and sends one EVALSHA for each check.
func startRedisAlone(ctx context.Context, s *side, w *workload) error {
	primary, err := s.startPrimary(ctx, w)
	if err != nil {
		return err
	}
	s.addCallers(w, func() traffic.Checker { return primary.checker(s.newConn(primary.address), false) })
	return nil
}

// startRedisPipelined has all callers share one client, which sends concurrent checks in one pipeline.
func startRedisPipelined(ctx context.Context, s *side, w *workload) error {
	if _, err := s.startPrimary(ctx, w); err != nil {
		return err
	}
	s.addCallers(w, func() traffic.Checker { return s.filler })
	return nil
}

// startRedisWaiting adds a replica, and each check waits until the replica has its write.
func startRedisWaiting(ctx context.Context, s *side, w *workload) error {
	primary, err := s.startPrimary(ctx, w)
	if err != nil {
		return err
	}
	host := "127.0.0.1"
	if s.roundTrip > 0 {
		host = farHost
		if err := s.delayConnections(primary.address); err != nil {
			return err
		}
	}
	replica, _, err := s.startRedis(ctx, "--replicaof", host, launch.Port(primary.address))
	if err != nil {
		return err
	}
	probe := primary.checker(s.newConn(primary.address), true)
	err = replica.Await(ctx, func(context.Context) error {
		_, err := probe("probe")
		return err
	})
	s.addCallers(w, func() traffic.Checker { return primary.checker(s.newConn(primary.address), true) })
	return err
}

func (s *side) startRedis(ctx context.Context, flags ...string) (server *launch.Process, address string, err error) {
	server, address, err = s.bed.StartRedis(ctx, flags...)
	if err == nil {
		s.servers = append(s.servers, server.PID())
	}
	return server, address, err
}

// A redisPrimary is a server that has loaded the workload's script.
type redisPrimary struct {
	address string
	hash    string   // of the script
	args    []string // the script's arguments after the keys
	quotas  bool
}

// keys returns the Redis keys of a check.
func (p *redisPrimary) keys(key string) []string {
	if p.quotas {
		return []string{key, "day:" + key, "month:" + accountOf(key)}
	}
	return []string{key}
}

// startPrimary also sets the side's filler to a pipelining client.
func (s *side) startPrimary(ctx context.Context, w *workload) (*redisPrimary, error) {
	_, address, err := s.startRedis(ctx)
	if err != nil {
		return nil, err
	}
	window := w.window.Microseconds()
	refill := strconv.FormatFloat(float64(window)/float64(w.limit), 'f', -1, 64)
	p := &redisPrimary{address: address, args: []string{fmt.Sprint(window), refill}, quotas: w.kind == production}
	script := bucketScript
	if p.quotas {
		script = quotaScript
		p.args = append(p.args, strconv.Itoa(dailyQuota), strconv.Itoa(monthlyQuota))
	}
	library := redis.NewClient(&redis.Options{Addr: address, ReadTimeout: traffic.CallTimeout, MaxRetries: -1})
	s.cleanups = append(s.cleanups, func() { _ = library.Close() })
	p.hash, err = library.ScriptLoad(ctx, script).Result()
	if err != nil {
		return nil, err
	}
	s.filler, err = p.pipelinedChecker(library)
	return p, err
}

// checker runs the script on c. With wait, it sends WAIT in the same write, which saves a round trip.
func (p *redisPrimary) checker(c *traffic.Conn, wait bool) traffic.Checker {
	var request []byte
	return func(key string) (result traffic.Outcome, err error) {
		keys := p.keys(key)
		command := slices.Concat([]string{"EVALSHA", p.hash, strconv.Itoa(len(keys))}, keys, p.args)
		request = appendCommand(request[:0], command...)
		if wait {
			request = appendCommand(request, "WAIT", "1", "0")
		}
		err = c.Exchange(request, func() error {
			taken, err := readReply(c.In)
			if taken != "1" {
				result = traffic.Denied
			}
			if err == nil && wait {
				_, err = readReply(c.In) // without a timeout, WAIT returns only once the replica has the write
			}
			return err
		})
		return result, err
	}
}

// pipelinedChecker uses the automatic pipelining of go-redis. It is safe for concurrent use.
func (p *redisPrimary) pipelinedChecker(library *redis.Client) (traffic.Checker, error) {
	pipeline, err := library.AutoPipeline()
	if err != nil {
		return nil, err
	}
	return func(key string) (traffic.Outcome, error) {
		reply, err := pipeline.EvalSha(context.Background(), p.hash, p.keys(key), p.args).Int64Slice()
		if err != nil {
			return 0, err
		}
		if reply[0] != 1 {
			return traffic.Denied, nil
		}
		return traffic.Allowed, nil
	}, nil
}

func appendCommand(out []byte, args ...string) []byte {
	out = fmt.Appendf(out, "*%d\r\n", len(args))
	for _, arg := range args {
		out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(arg), arg)
	}
	return out
}

// readReply returns a number, or the first element of an array.
func readReply(in *bufio.Reader) (string, error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return "", err
	}
	value := strings.TrimSpace(line[1:])
	switch line[0] {
	case '-':
		return "", errors.New(value)
	case '*':
		length, err := strconv.Atoi(value)
		if err != nil {
			return "", err
		}
		first, err := readReply(in)
		for i := 1; i < length && err == nil; i++ {
			_, err = readReply(in)
		}
		return first, err
	}
	return value, nil
}
