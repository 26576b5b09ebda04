// Workers measures how fairly and how fully processes share a provider's limits when their calls wait, in Go, Node.js and
// Python, and with Bottleneck and Redis. It prints a Markdown table. It needs Linux. See ../README.md.
//
//	go run -C bench ./workers
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/cli"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// stagger is the time between the starts of two trials, because a worker's first calls take the most CPU time.
const stagger = 530 * time.Millisecond

type options struct {
	sides, scenarios []string
}

func main() {
	log.SetFlags(0)
	opts := options{
		sides:     each.Map(sides(), func(s side) string { return s.name }),
		scenarios: each.Map(scenarios(), func(s scenario) string { return s.name }),
	}
	flag.Func("sides", fmt.Sprint("the `sides` to measure, separated by commas; default ", opts.sides), cli.Subset(&opts.sides))
	flag.Func("only", fmt.Sprint("the `scenarios` to run, separated by commas; default ", opts.scenarios), cli.Subset(&opts.scenarios))
	isWorker := flag.Bool("worker", false, "be a Go worker; the benchmark passes this flag to itself")
	flag.Parse()
	if *isWorker {
		work(flag.Arg(0))
		return
	}
	cli.Main(func(ctx context.Context) error {
		return cli.InTempDir(func(dir string) error { return run(ctx, opts, dir) })
	})
}

// run measures all sides at the same time, and prints the table. If a trial fails, the others go on.
func run(ctx context.Context, opts options, dir string) error {
	machine := cli.DescribeMachine()
	chosenSides := slices.DeleteFunc(sides(), func(s side) bool { return !slices.Contains(opts.sides, s.name) })
	chosenScenarios := slices.DeleteFunc(scenarios(), func(s scenario) bool { return !slices.Contains(opts.scenarios, s.name) })

	checkout, err := testbed.Checkout()
	if err != nil {
		return err
	}
	stores := &stores{bed: testbed.Bed{Dir: dir}}
	defer stores.bed.Kill()

	var trials []*trial
	for _, s := range chosenSides {
		log.Print("starting the workers for ", s.title)
		command, err := s.worker(ctx, checkout, dir)
		if err != nil {
			return err
		}
		for _, sc := range chosenScenarios {
			t := &trial{side: s, scenario: sc}
			defer t.close()
			trials = append(trials, t)
			if err := t.prepare(ctx, stores, command); err != nil {
				return t.describe(err)
			}
		}
	}

	log.Print("measuring")
	var running sync.WaitGroup
	next := time.Now()
	for side := range slices.Chunk(trials, max(len(chosenScenarios), 1)) {
		start := next
		running.Go(func() { runSide(ctx, side, start) })
		next = next.Add(time.Duration(len(side)) * stagger)
	}
	handoffErr := stores.handOffUntil(ctx, next.Add(longRun))
	running.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for _, t := range trials {
		if t.scenario.hasHandoffs && t.isPossible() {
			t.failure = errors.Join(t.failure, handoffErr)
		}
	}

	_, err = fmt.Printf("%s; %v\n\n%v", machine, longRun, tableOf(chosenSides, chosenScenarios, trials))
	errs := []error{err}
	for _, t := range trials {
		errs = append(errs, t.describe(t.failure))
	}
	return errors.Join(errs...)
}

// runSide runs the long trials together, and meanwhile the short trials one after the other. Those make the most calls, and
// together they would leave a small machine no CPU time to spare.
func runSide(ctx context.Context, trials []*trial, start time.Time) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, t := range trials {
		_ = timing.Sleep(ctx, time.Until(start))
		start = start.Add(stagger)
		if t.scenario.length == 0 {
			running.Go(func() { t.run(ctx, longRun) })
		}
	}
	for _, t := range trials {
		if t.scenario.length > 0 {
			t.run(ctx, t.scenario.length)
		}
	}
}

// tableOf needs the trials in the order of their sides.
func tableOf(sides []side, scenarios []scenario, trials []*trial) report.Table {
	table := report.Table{Head: []string{"Figure", "Target"}}
	for _, s := range sides {
		table.Head = append(table.Head, s.title)
	}
	for _, s := range scenarios {
		for _, f := range s.figures {
			cells := []string{s.title + ": " + f.title, f.target}
			for _, t := range trials {
				if t.scenario.name == s.name {
					cells = append(cells, t.cell(f))
				}
			}
			table.Rows = append(table.Rows, cells)
		}
	}
	return table
}
