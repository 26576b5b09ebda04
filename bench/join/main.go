// Join measures how long a third node takes to join two nodes that have a million counters.
//
//	go run -C bench ./join
package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/bench/internal/cli"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/testkit/senders"
	"github.com/ringlimit/ringlimit/limit"
)

// With this window, no token comes back during the run.
const rules = "tiers: {default: [{name: all, algorithm: token_bucket, limit: 1000, window: 8760h}]}\n"

func main() { cli.Main(run) }

func run(ctx context.Context) error {
	const counters = 1_000_000
	machine := cli.DescribeMachine()
	return cli.InTempDir(func(dir string) error {
		took, err := measure(ctx, dir, counters)
		if err != nil {
			return err
		}
		_, err = fmt.Printf("%s\n\nA third node joins two with %d counters in %.1f s.\n", machine, counters, took.Seconds())
		return err
	})
}

// measure fills two nodes with counters, and returns how long a third takes to fetch its share and become ready.
func measure(ctx context.Context, dir string, counters int) (time.Duration, error) {
	binary, err := testbed.BuildRinglimit(ctx, dir)
	if err != nil {
		return 0, err
	}
	bed := testbed.Bed{Dir: dir}
	defer bed.Kill()
	if err := bed.WriteFile("rules.yaml", rules); err != nil {
		return 0, err
	}
	command := launch.Serve(binary, "--rules", bed.Path("rules.yaml"), "--deadline", "250ms", "--memory", "1GiB")
	cluster := testbed.Cluster{Group: &bed.Group, Command: command}
	if err := cluster.Grow(ctx, 2); err != nil {
		return 0, err
	}
	c, err := client.New(client.Config{Addresses: []string{cluster.Nodes[0].GRPC, cluster.Nodes[1].GRPC}, Timeout: 5 * time.Second})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	check := func(key string) (limit.Verdict, error) { return c.Check(ctx, limit.Request{Key: key}) }
	create := func(key string) (traffic.Outcome, error) { return traffic.OutcomeOf(check(key)) }
	tally := traffic.CheckEach(ctx, traffic.KeyRange{Count: counters}, slices.Repeat([]traffic.Checker{create}, 64))
	if tally.Missed() > 0 {
		return 0, fmt.Errorf("cannot make the counters: %v", tally)
	}
	if err := cluster.Settle(ctx); err != nil {
		return 0, err
	}

	joining, joined := context.WithCancel(ctx)
	var checks errgroup.Group
	checks.Go(func() error { return watchCounters(joining, counters, check) })
	began := time.Now()
	err = cluster.Add(ctx)
	took := time.Since(began)
	joined()
	return took, errors.Join(err, checks.Wait())
}

// watchCounters makes about 2,000 checks a second until ctx ends. It fails if a counter has lost its first check.
func watchCounters(ctx context.Context, counters int, check func(key string) (limit.Verdict, error)) error {
	errs := make([]error, 2)
	senders.Run(ctx, len(errs), senders.Every(time.Millisecond), func(i int, isDue func() bool) {
		for at := i; errs[i] == nil && isDue(); at += 7919 {
			v, err := check(traffic.KeyName(at % counters))
			if err == nil && v.Source != limit.SourceFallback && v.Remaining > v.Limit-2 {
				err = fmt.Errorf("a counter has forgotten that it was used before: %+v", v)
			}
			errs[i] = err
		}
	})
	return errors.Join(errs...)
}
