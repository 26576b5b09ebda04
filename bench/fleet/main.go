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
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/ringlimit/ringlimit/bench/cpu"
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
	f := &fleet{binary: binary, kind: kind}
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
	f.Dir = dir
	err = measure(ctx, f, size)
	f.Kill()
	if err != nil {
		return fmt.Errorf("%w (the logs are in %s)", err, dir)
	}
	return os.RemoveAll(dir)
}

func measure(ctx context.Context, f *fleet, size int) error {
	if err := errors.Join(f.WriteFile("secret", rand.Text()+rand.Text()), f.WriteFile("rules.yaml", rules)); err != nil {
		return err
	}
	used, seconds, err := f.observe(ctx, func() error { return f.grow(ctx, size) })
	if err != nil {
		return err
	}
	fmt.Printf("%d nodes: settled after %.1f s, %.1f s of CPU time and %d TCP connections\n", size, seconds, used.cpuSeconds(), used.connections)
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
	used, seconds, err := f.observe(ctx, func() error { return during(ctx) })
	if err != nil {
		return 0, err
	}
	nodeMemory, nodesErr := cpu.Memory(f.PIDs()...)
	serverMemory, serversErr := cpu.Memory(f.serverPIDs...)
	if err := errors.Join(nodesErr, serversErr); err != nil {
		return 0, err
	}
	show := func(whose string, cpuTime time.Duration, memory int64) {
		fmt.Printf("%s, %s: %.2f%% of a core and %d MiB\n", title, whose, 100*cpuTime.Seconds()/seconds, memory>>20)
	}
	show("per node", used.nodes/time.Duration(f.size), nodeMemory/int64(f.size))
	if f.kind == separate {
		show("all servers", used.servers, serverMemory)
	}
	show("in all", used.nodes+used.servers, nodeMemory+serverMemory)
	return used.cpuSeconds() / seconds, nil
}

// measureJoin reports the CPU time that one more node costs the whole fleet, beyond what the idle nodes use anyway.
func measureJoin(ctx context.Context, f *fleet, idleCores float64) error {
	if err := timing.Sleep(ctx, joinTime); err != nil {
		return err
	}
	used, seconds, err := f.observe(ctx, func() error {
		if err := f.grow(ctx, 1); err != nil {
			return err
		}
		return timing.Sleep(ctx, joinTime)
	})
	if err != nil {
		return err
	}
	deaths, err := f.deaths()
	if err != nil {
		return err
	}
	fmt.Printf("one more node: %.2f s of CPU time in all\n", used.cpuSeconds()-idleCores*seconds)
	fmt.Printf("false deaths: %d\n", deaths)
	return nil
}
