// Workers measures how well processes whose callers wait for a shared limit use that limit, in Go, Node.js and Python,
// and with Bottleneck and Redis. It prints a Markdown table. It needs Linux. See ../README.md.
//
//	go run -C bench ./workers
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/cli"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
)

type options struct {
	sides, rows []string
	duration    time.Duration
	binary      string
}

func main() {
	log.SetFlags(0)
	var opts options
	for _, s := range sides() {
		opts.sides = append(opts.sides, s.name)
	}
	for _, r := range rows() {
		opts.rows = append(opts.rows, r.name)
	}
	flag.Func("sides", fmt.Sprint("the `sides` to measure, separated by commas; default ", opts.sides), cli.Subset(&opts.sides))
	flag.Func("only", fmt.Sprint("the `rows` to measure, separated by commas; default ", opts.rows), cli.Subset(&opts.rows))
	flag.DurationVar(&opts.duration, "duration", 30*time.Second, "how long each row runs, except for the jobs")
	flag.StringVar(&opts.binary, "binary", "", "the ringlimit `program`; by default, it is built from the checkout")
	isWorker := flag.Bool("worker", false, "be a Go worker; the benchmark passes this flag to itself")
	flag.Parse()
	if *isWorker {
		log.Fatal(work(flag.Arg(0)))
	}
	if opts.duration < time.Second || opts.duration%time.Second != 0 {
		log.Fatalf("--duration: %v is not a positive number of whole seconds", opts.duration)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, opts)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run measures one side after the other, and prints the table. If a side fails, the others still run.
func run(ctx context.Context, opts options) error {
	machine := cli.DescribeMachine()
	checkout, err := testbed.Checkout()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "ringlimit-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	w := &workspace{checkout: checkout, dir: dir, ringlimit: opts.binary}

	selected := slices.DeleteFunc(rows(), func(r row) bool { return !slices.Contains(opts.rows, r.name) })
	var columns []column
	var errs []error
	for _, s := range sides() {
		if !slices.Contains(opts.sides, s.name) {
			continue
		}
		log.Print("measuring ", s.title)
		results, err := s.measure(ctx, w, selected, opts.duration)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", s.title, err))
			continue
		}
		columns = append(columns, column{s.title, results})
	}
	fmt.Printf("%s; %v for each row\n\n", machine, opts.duration)
	table := tableOf(selected, columns)
	return errors.Join(append(errs, table.Write(os.Stdout))...)
}
