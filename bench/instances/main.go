// Instances runs many programs that use three servers through RINGLIMIT_SERVERS, all in one process, while the servers
// restart one after the other. It fails if a check fails, on_failure decides one, or a counter is wrong. It needs Linux.
//
//	go run ./instances --binary ../bin/ringlimit --instances 500
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/cli"
	"github.com/ringlimit/ringlimit/bench/internal/servers"
)

func main() {
	binary := flag.String("binary", "../bin/ringlimit", "the ringlimit program")
	size := flag.Int("instances", 500, "the number of instances, from 1 to 2000")
	timeout := flag.Duration("timeout", 2*time.Minute, "the time limit of the run")
	flag.Parse()
	log.SetFlags(0)
	if *size < 1 || *size > 2000 {
		log.Fatalf("--instances: %d is not from 1 to 2000", *size)
	}
	cli.Main(func(ctx context.Context) error { return run(ctx, *binary, *size, *timeout) })
}

func run(ctx context.Context, binary string, size int, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cluster, err := servers.Start(ctx, binary)
	if err != nil {
		return err
	}
	defer cluster.Kill()
	if err := os.Setenv("RINGLIMIT_SERVERS", servers.List()); err != nil {
		return err
	}
	if err := os.Setenv("RINGLIMIT_NAMESPACE", "none"); err != nil {
		return err
	}
	return measureRestart(ctx, cluster, size)
}
