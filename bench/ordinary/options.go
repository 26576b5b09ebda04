package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/cli"
)

type options struct {
	only     []string // names of rows
	redis    []string // names of Redis setups
	rounds   int
	slice    time.Duration
	tls      bool
	subject  version
	baseline version // has no binary unless two versions take turns
}

// A version is a ringlimit program, and the settings in which it differs from the defaults.
type version struct {
	binary string
	env    []string
}

func parseOptions(args []string, usage io.Writer) (*options, error) {
	o := &options{only: rowNames(), redis: names(redisSetups())}
	flags := flag.NewFlagSet("ordinary", flag.ContinueOnError)
	flags.SetOutput(usage)
	flags.Func("only", "the `rows` to measure, separated by commas (default "+strings.Join(o.only, ",")+")", cli.Subset(&o.only))
	flags.Func("redis", "the Redis `setups` to compare with, or none (default "+strings.Join(o.redis, ",")+")", cli.Subset(&o.redis))
	flags.IntVar(&o.rounds, "rounds", 5, "the number of turns of each side")
	flags.DurationVar(&o.slice, "slice", 800*time.Millisecond, "the measured time of a turn")
	flags.BoolVar(&o.tls, "tls", false, "give the nodes a secret, so that they use TLS with each other")
	flags.Func("binary", "the ringlimit `program` (default: built from this checkout)", program(&o.subject.binary))
	flags.Func("baseline", "a second ringlimit `program` that takes turns with the first", program(&o.baseline.binary))
	flags.Func("node-env", "a `variable` for the nodes, such as GOGC=400; not for the baseline (repeatable)", func(value string) error {
		if strings.Index(value, "=") < 1 || strings.HasPrefix(value, "-") {
			return errors.New("must be NAME=value")
		}
		o.subject.env = append(o.subject.env, value)
		return nil
	})
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q; select rows with --only", flags.Arg(0))
	case o.rounds < 1:
		return nil, errors.New("--rounds must be at least 1")
	case o.slice < 10*time.Millisecond:
		return nil, errors.New("--slice must be at least 10ms")
	}
	return o, nil
}

// program parses a flag that names an executable file.
func program(path *string) func(string) error {
	return func(value string) (err error) {
		*path, err = exec.LookPath(value)
		return err
	}
}

// sides returns the sides that take turns in a workload, and a message for each that lacks its program.
func (o *options) sides(w *workload) (sides []*side, skipped []string) {
	available := func(s setup) bool {
		if s.needs.Name == "" {
			return true
		}
		_, err := s.needs.Find()
		if err != nil {
			skipped = append(skipped, fmt.Sprintf("Skipped \"%s\": %s is not in the PATH. Install it with `%s`.", s.title, s.needs.Name, s.needs.Install))
		}
		return err == nil
	}
	for _, row := range w.rows {
		if !slices.Contains(o.only, row.name) || !available(row) {
			continue
		}
		subject := &side{setup: row, version: &o.subject}
		sides = append(sides, subject)
		if o.baseline.binary != "" {
			subject.baseline = &side{setup: row, version: &o.baseline}
			subject.baseline.name += "-baseline"
			subject.baseline.title += ", baseline"
			sides = append(sides, subject.baseline)
		}
	}
	rows := sides
	for _, reference := range w.references {
		wanted := slices.ContainsFunc(rows, func(row *side) bool {
			if w.kind == behindGateway {
				return row.needs.Name == reference.needs.Name
			}
			return slices.Contains(o.redis, reference.name)
		})
		if wanted && available(reference) {
			sides = append(sides, &side{setup: reference})
		}
	}
	return sides, skipped
}
