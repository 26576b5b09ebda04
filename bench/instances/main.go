// Instances measures programs that use three servers through RINGLIMIT_SERVERS. It reports what one instance costs as
// a process of its own. It then runs many instances in one process through a rolling restart of the servers, and fails
// if a check fails, on_failure decides one, or a counter is wrong. It needs Linux.
//
//	go run ./instances --binary ../bin/ringlimit --instances 500
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/servers"
)

func main() {
	binary := flag.String("binary", "../bin/ringlimit", "the ringlimit program")
	size := flag.Int("instances", 500, "the number of instances, from 1 to 2000")
	timeout := flag.Duration("timeout", 2*time.Minute, "the time limit of the run")
	single := flag.Bool("single", false, "be the single instance; the benchmark passes this flag to itself")
	flag.Parse()
	log.SetFlags(0)
	if *size < 1 || *size > 2000 {
		log.Fatalf("--instances: %d is not from 1 to 2000", *size)
	}
	if err := run(*binary, *size, *timeout, *single); err != nil {
		log.Fatal(err)
	}
}

func run(binary string, size int, timeout time.Duration, single bool) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if single {
		return reportOwnCosts(ctx)
	}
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
	if err := measureSingle(ctx); err != nil {
		return err
	}
	return measureRestart(ctx, cluster, size)
}
