package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/servers"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/senders"
	"github.com/ringlimit/ringlimit/internal/timing"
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
	sending, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		senders.Run(sending, size, traffic.Staggered(time.Second/checksPerSecond), func(i int, isDue func() bool) {
			checks.send(ctx, instances[i], isDue)
		})
	})
	err = restartUnderLoad(ctx, cluster)
	stop()
	running.Wait()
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
			err = timing.Sleep(ctx, openEvery)
		}
	}
	return instances, err
}

func restartUnderLoad(ctx context.Context, cluster *servers.Cluster) error {
	if err := timing.Sleep(ctx, calmTime); err != nil {
		return err
	}
	began := time.Now()
	if err := cluster.RollingRestart(ctx); err != nil {
		return err
	}
	fmt.Printf("  rolling restart of %d servers: %.1f s\n", servers.Size, time.Since(began).Seconds())
	return timing.Sleep(ctx, calmTime)
}
