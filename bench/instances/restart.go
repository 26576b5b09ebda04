package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/servers"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limiter"
)

const (
	openEvery = 10 * time.Millisecond // the instances share the servers' machine, so they do not all start at once
	calmTime  = 5 * time.Second       // of load before and after the restart
)

// measureRestart restarts the servers while the given number of instances send checks.
func measureRestart(ctx context.Context, cluster *servers.Cluster, size int) error {
	instances, err := openInstances(ctx, size)
	defer func() {
		for _, rl := range instances {
			_ = rl.Close() // never fails with a separate cluster
		}
	}()
	if err != nil {
		return err
	}
	fmt.Printf("%d instances in one process, with %d checks/s each:\n", size, checksPerSecond)

	var checks tally
	stop := make(chan struct{})
	var senders sync.WaitGroup
	for _, rl := range instances {
		senders.Go(func() { checks.send(ctx, rl, stop) })
	}
	err = restartUnderLoad(ctx, cluster, size)
	close(stop)
	senders.Wait()
	if err != nil {
		return err
	}
	if err := checks.compareCounters(ctx, instances[0]); err != nil {
		return err
	}
	checks.print()
	if !checks.isFlawless() {
		return errors.New("the restart was not flawless")
	}
	return nil
}

// openInstances returns the instances that it has opened, even with an error.
func openInstances(ctx context.Context, n int) (instances []*limiter.Limiter, err error) {
	for len(instances) < n && err == nil {
		var rl *limiter.Limiter
		if rl, err = limiter.Open(ctx, limiter.Logger(slog.New(slog.DiscardHandler))); err == nil {
			instances = append(instances, rl)
			err = wait.Sleep(ctx, openEvery)
		}
	}
	return instances, err
}

func restartUnderLoad(ctx context.Context, cluster *servers.Cluster, size int) error {
	if err := printConnections(ctx, "before", size); err != nil {
		return err
	}
	began := time.Now()
	if err := cluster.RollingRestart(ctx); err != nil {
		return err
	}
	fmt.Printf("  rolling restart of %d servers: %.1f s\n", servers.Size, time.Since(began).Seconds())
	return printConnections(ctx, "after", size)
}

// printConnections counts the connections after calmTime.
func printConnections(ctx context.Context, when string, size int) error {
	if err := wait.Sleep(ctx, calmTime); err != nil {
		return err
	}
	connections, err := mostConnections()
	if err != nil {
		return err
	}
	fmt.Printf("  connections per instance and server, %s the restart: %.2f (target 2)\n", when, float64(connections)/float64(size))
	return nil
}
