package main

import (
	"cmp"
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
	rounds   int      // 0 means the default of each language
	slice    time.Duration
	profiles string // a directory
}

func parseOptions(args []string, usage io.Writer) (*options, error) {
	o := &options{only: rowNames()}
	flags := flag.NewFlagSet("service", flag.ContinueOnError)
	flags.SetOutput(usage)
	flags.Func("only", "the `rows` to measure, separated by commas (default "+strings.Join(o.only, ",")+")", cli.Subset(&o.only))
	flags.IntVar(&o.rounds, "rounds", 0, "the number of turns of each side (default 60 for Node.js, and 6 otherwise)")
	flags.DurationVar(&o.slice, "slice", time.Second, "the measured time of a turn")
	flags.StringVar(&o.profiles, "profile", "", "save CPU profiles of the nodes in this `directory`")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q; select rows with --only", flags.Arg(0))
	case o.rounds < 0:
		return nil, errors.New("--rounds must not be negative")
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
		svc.rounds = cmp.Or(o.rounds, svc.rounds)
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
	const format = "%s\nCPU times are means of turns of %v, and other figures are medians. A ratio divides two means, ± two standard errors."
	return fmt.Sprintf(format, machine, o.slice)
}
