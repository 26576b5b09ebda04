// Fleet starts many nodes at once on loopback, with TLS. It reports how long they take to form one
// ring, what the start costs, and how much CPU time they use when idle. It needs Linux.
//
//	go run ./fleet --binary ../bin/ringlimit --nodes 20
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const (
	pollInterval = 500 * time.Millisecond
	calmDown     = 15 * time.Second // for the nodes to drop surplus replicas
	idleTime     = 10 * time.Second
)

func main() {
	binary := flag.String("binary", "../bin/ringlimit", "the ringlimit program")
	size := flag.Int("nodes", 20, "the number of nodes, from 3 to 1000")
	timeout := flag.Duration("timeout", 5*time.Minute, "the time limit of the run")
	flag.Parse()
	log.SetFlags(0)
	if *size < seedNodes || *size > 1000 {
		log.Fatalf("--nodes: %d is not from 3 to 1000", *size)
	}
	if err := run(*binary, *size, *timeout); err != nil {
		log.Fatal(err)
	}
}

func run(binary string, size int, timeout time.Duration) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	dir, err := os.MkdirTemp("", "ringlimit-fleet-")
	if err != nil {
		return err
	}
	f := &fleet{binary: binary, dir: dir, size: size}
	err = measure(ctx, f)
	f.group.Kill()
	if err != nil {
		return fmt.Errorf("%w (the logs are in %s)", err, dir)
	}
	return os.RemoveAll(dir)
}

func measure(ctx context.Context, f *fleet) error {
	before, err := f.sample(ctx, 0)
	if err != nil {
		return err
	}
	if err := f.start(); err != nil {
		return err
	}
	for !f.settled(ctx) {
		if err := sleep(ctx, pollInterval); err != nil {
			return fmt.Errorf("the nodes have not formed one ring: %w", err)
		}
	}
	settled, err := f.sample(ctx, 0)
	if err != nil {
		return err
	}
	fmt.Printf("%d nodes: one ring after %.1f s, %.1f s of CPU time and %d TCP connections\n",
		f.size, settled.at.Sub(before.at).Seconds(), settled.cpu, settled.connections-before.connections)
	calm, err := f.sample(ctx, calmDown)
	if err != nil {
		return err
	}
	end, err := f.sample(ctx, idleTime)
	if err != nil {
		return err
	}
	idle := (end.cpu - calm.cpu) / end.at.Sub(calm.at).Seconds() / float64(f.size)
	fmt.Printf("idle, per node: %.2f%% of a core and %d MiB\n", 100*idle, (end.memory/f.size)>>20)
	fmt.Printf("false deaths: %d\n", end.deaths)
	return nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
