package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/cli"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
)

type options struct {
	only     []string // names of rows
	rounds   int
	slice    time.Duration
	profiles string // a directory
}

func parseOptions(args []string, usage io.Writer) (*options, error) {
	o := &options{only: rowNames()}
	flags := flag.NewFlagSet("service", flag.ContinueOnError)
	flags.SetOutput(usage)
	flags.Func("only", "the `rows` to measure, separated by commas (default "+strings.Join(o.only, ",")+")", cli.Subset(&o.only))
	flags.IntVar(&o.rounds, "rounds", 6, "the number of turns of each side")
	flags.DurationVar(&o.slice, "slice", time.Second, "the measured time of a turn")
	flags.StringVar(&o.profiles, "profile", "", "save CPU profiles of the nodes in this `directory`")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q; select rows with --only", flags.Arg(0))
	case o.rounds < 1:
		return nil, errors.New("--rounds must be at least 1")
	case o.slice < 200*time.Millisecond:
		return nil, errors.New("--slice must be at least 200ms")
	}
	return o, nil
}

func (o *options) selects(name string) bool { return slices.Contains(o.only, name) }

// services returns the services that have selected rows, with only those rows.
func (o *options) services() (selected []service) {
	for _, svc := range services() {
		svc.rows = slices.DeleteFunc(svc.rows, func(r row) bool { return !o.selects(r.name) })
		if len(svc.rows) > 0 {
			selected = append(selected, svc)
		}
	}
	return selected
}

// describe says where and how the figures are measured.
func (o *options) describe(ctx context.Context) string {
	machine := cli.DescribeMachine()
	for _, program := range []string{testbed.Redis.Name, "node", "python3"} {
		machine += ", " + cli.Version(ctx, program)
	}
	const format = "%s\nFigures are medians (--rounds %d --slice %v); ratios also show the lowest and highest round."
	return fmt.Sprintf(format, machine, o.rounds, o.slice)
}
