package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A store keeps the limits of a side. Each limit has the name of its row.
type store interface {
	addresses(name string) string
	checks(ctx context.Context, name string) (float64, error) // so far
}

const clusterSize = 3

// A cluster has the limits of all rows.
type cluster struct {
	nodes []launch.Node
	port  func(launch.Node) string
}

func startForGRPC(ctx context.Context, w *workspace, bed testbed.Bed, _ []row) (store, error) {
	c := &cluster{port: func(n launch.Node) string { return n.GRPC }}
	return c, c.start(ctx, w, bed)
}

func startForHTTP(ctx context.Context, w *workspace, bed testbed.Bed, _ []row) (store, error) {
	c := &cluster{port: func(n launch.Node) string { return n.HTTP }}
	return c, c.start(ctx, w, bed)
}

func (c *cluster) start(ctx context.Context, w *workspace, bed testbed.Bed) error {
	program, err := w.server(ctx)
	if err != nil {
		return err
	}
	command := launch.Serve(program).With("RINGLIMIT_SECRET=" + rand.Text())
	for i := range clusterSize {
		n, err := bed.Group.StartNode(ctx, command.With(fmt.Sprint("RINGLIMIT_NAME=node-", i+1)), c.nodes...)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
	}
	return launch.Settle(ctx, c.nodes, clusterSize, true)
}

func (c *cluster) addresses(string) string {
	var all []string
	for _, n := range c.nodes {
		all = append(all, c.port(n))
	}
	return strings.Join(all, ",")
}

func (c *cluster) checks(ctx context.Context, name string) (float64, error) {
	var all string
	for _, n := range c.nodes {
		metrics, err := n.Metrics(ctx)
		if err != nil {
			return 0, err
		}
		all += metrics
	}
	return sum(all, `(?m)^ringlimit_caller_limit_checks_total\{limit="`+regexp.QuoteMeta(name)+`",.*\} (\S+)$`)
}

// redisServers has the address of each row's server. Redis counts its calls only as a whole, so the rows cannot share one.
type redisServers map[string]string

func startRedis(ctx context.Context, _ *workspace, bed testbed.Bed, rows []row) (store, error) {
	program, err := testbed.Redis.Find()
	if err != nil {
		return nil, err
	}
	servers := redisServers{}
	for _, r := range rows {
		_, servers[r.name], err = bed.StartRedis(ctx, program)
		if err != nil {
			return nil, err
		}
	}
	return servers, nil
}

func (s redisServers) addresses(name string) string { return s[name] }

// checks counts the calls of scripts.
func (s redisServers) checks(ctx context.Context, name string) (float64, error) {
	client := redis.NewClient(&redis.Options{Addr: s[name]})
	defer func() { _ = client.Close() }()
	stats, err := client.Info(ctx, "commandstats").Result()
	if err != nil {
		return 0, err
	}
	return sum(stats, `(?m)^cmdstat_eval(?:sha)?:calls=(\d+)`)
}

// sum adds up the numbers that the pattern's group matches.
func sum(text, pattern string) (total float64, err error) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		n, err := strconv.ParseFloat(match[1], 64)
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}
