// Fleet starts many nodes at once on loopback, with TLS. It reports how long they take to form one
// ring, what the start costs, what a node needs when it is idle and under light load, and what one more node costs.
// It needs Linux.
//
//	go run ./fleet --binary ../bin/ringlimit --nodes 20
//
// With --kind, the nodes are instances of a small service that calls limiter.Open. They either form a cluster,
// or use three separate servers:
//
//	go run ./fleet --nodes 20 --kind embedded
//	go run ./fleet --nodes 20 --kind separate
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/cli"
	"github.com/ringlimit/ringlimit/bench/internal/servers"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	pollInterval = 500 * time.Millisecond
	calmDown     = 15 * time.Second // for the nodes to drop surplus replicas
	measuredTime = 10 * time.Second
	joinTime     = 3 * time.Second // after a join has settled, for gossip and replicas
)

func main() {
	binary := flag.String("binary", "../bin/ringlimit", "the ringlimit program")
	size := flag.Int("nodes", 20, "the number of nodes, from 3 to 1000")
	timeout := flag.Duration("timeout", 5*time.Minute, "the time limit of the run")
	kind := flag.String("kind", serve, "what the nodes are: serve, or instances of a service whose cluster is embedded or separate")
	instance := flag.Int("instance", -1, "be the instance with this number; the benchmark passes this flag to itself")
	flag.Parse()
	log.SetFlags(0)
	if *instance >= 0 {
		log.Fatal(serveInstance(*instance))
	}
	if *kind != serve && *kind != embedded && *kind != separate {
		log.Fatalf("--kind: %q is not serve, embedded or separate", *kind)
	}
	if *size < seedNodes || *size > 1000 {
		log.Fatalf("--nodes: %d is not from 3 to 1000", *size)
	}
	cli.Main(func(ctx context.Context) error { return run(ctx, *binary, *kind, *size, *timeout) })
}

func run(ctx context.Context, binary, kind string, size int, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	f := &fleet{binary: binary, kind: kind, size: size}
	if kind == separate {
		cluster, err := servers.Start(ctx, binary)
		if err != nil {
			return err
		}
		defer cluster.Kill()
		f.serverPIDs = cluster.PIDs()
	}
	dir, err := os.MkdirTemp("", "ringlimit-fleet-")
	if err != nil {
		return err
	}
	f.dir = dir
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
	if err := f.awaitRing(ctx); err != nil {
		return err
	}
	settled, err := f.sample(ctx, 0)
	if err != nil {
		return err
	}
	fmt.Printf("%d nodes: settled after %.1f s, %.1f s of CPU time and %d TCP connections\n",
		f.size, settled.at.Sub(before.at).Seconds(), settled.cpu-before.cpu, settled.connections-before.connections)
	if err := timing.Sleep(ctx, calmDown); err != nil {
		return err
	}
	idle, err := measureUsage(ctx, f, "idle", func(ctx context.Context) error { return timing.Sleep(ctx, measuredTime) })
	if err != nil {
		return err
	}
	if _, err := measureUsage(ctx, f, fmt.Sprintf("at %d checks/s", checksPerSecond), f.sendChecks); err != nil {
		return err
	}
	return measureJoin(ctx, f, idle)
}

// measureUsage reports what each node uses while a function runs. It returns the number of cores that all
// processes use, including separate servers.
func measureUsage(ctx context.Context, f *fleet, title string, during func(context.Context) error) (cores float64, err error) {
	before, err := f.sample(ctx, 0)
	if err != nil {
		return 0, err
	}
	if err := during(ctx); err != nil {
		return 0, err
	}
	after, err := f.sample(ctx, 0)
	if err != nil {
		return 0, err
	}
	seconds := after.at.Sub(before.at).Seconds()
	cores = (after.cpu - before.cpu) / seconds
	serverCores := (after.servers.cpu - before.servers.cpu) / seconds
	fmt.Printf("%s, per node: %.2f%% of a core and %d MiB\n", title, 100*(cores-serverCores)/float64(f.size), (after.memory/f.size)>>20)
	if f.kind == separate {
		fmt.Printf("%s, all servers: %.2f%% of a core and %d MiB\n", title, 100*serverCores, after.servers.memory>>20)
	}
	fmt.Printf("%s, in all: %.2f%% of a core and %d MiB\n", title, 100*cores, (after.memory+after.servers.memory)>>20)
	return cores, nil
}

// measureJoin reports the CPU time that one more node costs the whole fleet, beyond what the idle nodes use anyway.
func measureJoin(ctx context.Context, f *fleet, idleCores float64) error {
	before, err := f.sample(ctx, joinTime)
	if err != nil {
		return err
	}
	if err := f.startNode(f.size); err != nil {
		return err
	}
	f.size++
	if err := f.awaitRing(ctx); err != nil {
		return err
	}
	after, err := f.sample(ctx, joinTime)
	if err != nil {
		return err
	}
	fmt.Printf("one more node: %.2f s of CPU time in all\n", after.cpu-before.cpu-idleCores*after.at.Sub(before.at).Seconds())
	fmt.Printf("false deaths: %d\n", after.deaths)
	return nil
}
