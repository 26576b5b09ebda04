package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/chaos/play"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// The exit codes.
const (
	exitHeld         = 0
	exitBroken       = 1
	exitError        = 2
	exitInconclusive = 3
)

// maxBusyLoops keeps a typo from making the machine unusable.
const maxBusyLoops = 256

// errBroken says that the runs were carried out and a bound did not hold.
var errBroken = errors.New("a bound was broken")

// errInconclusive says that no bound was broken, but the machine kept one from being judged.
var errInconclusive = errors.New("a run was inconclusive")

// settings are the command's flags.
type settings struct {
	json, keep, list bool
	fault, report    string
	play.Options
}

func run(ctx context.Context, args []string, out, problems io.Writer) int {
	cmd := command(out, problems)
	cmd.SetArgs(args)
	err := cmd.ExecuteContext(ctx)
	code := exitCode(err)
	if code == exitError {
		fmt.Fprintln(problems, "chaos:", err)
	}
	return code
}

func exitCode(err error) int {
	switch {
	case err == nil:
		return exitHeld
	case errors.Is(err, errBroken):
		return exitBroken
	case errors.Is(err, errInconclusive):
		return exitInconclusive
	}
	return exitError
}

func command(out, problems io.Writer) *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:           "chaos [scenario…]",
		Short:         "Run scenarios against real nodes and judge what they kept of their promises",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          func(cmd *cobra.Command, _ []string) error { return s.validate(cmd.Flags().Changed("nodes")) },
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || s.list {
				return list(out)
			}
			scenarios, err := find(args, s.Nodes)
			if err != nil {
				return err
			}
			return s.runAll(cmd.Context(), scenarios, out, problems)
		},
	}
	s.bind(cmd)
	cmd.SetOut(out)
	cmd.SetErr(problems)
	return cmd
}

func (s *settings) bind(cmd *cobra.Command) {
	fs := cmd.Flags()
	fs.BoolVar(&s.list, "list", false, "list the scenarios")
	fs.BoolVar(&s.json, "json", false, "the verdict as JSON, one object a scenario")
	fs.BoolVar(&s.keep, "keep", false, "keep the logs of the nodes, also when all went well")
	fs.Uint64Var(&s.Seed, "seed", 0, "chooses keys, nodes and victims (0: a new one each time, which the table tells)")
	fs.DurationVar(&s.Duration, "duration", 0, "how long the repetitions of a scenario go on (0: as often as it says)")
	fs.IntVar(&s.Nodes, "nodes", 0, "how many nodes to begin with (default: as many as the scenario says)")
	fs.Var(&s.Stalls, "stalls", "keep stopping random nodes for a time in this range, such as 100ms-300ms")
	fs.IntVar(&s.BusyLoops, "busy-loops", 0, "how many busy processes compete with the nodes for CPU time")
	fs.StringArrayVar(&s.Flags, "serve", nil, "a flag for every node, such as --serve=--deadline=1s (repeatable)")
	fs.StringVar(&s.report, "report", "", "file for a report of all scenarios as one HTML page")
	fs.StringVar(&s.fault, "fault", "", "build the program under test with this fault; chaos/fault/faults.go lists them")
	fs.StringVar(&s.Binary, "binary", "", "program under test (empty: it is built from this repository)")
}

// validate is told whether a number of nodes was asked for.
func (s *settings) validate(nodes bool) error {
	switch {
	case nodes && (s.Nodes < 1 || s.Nodes > scenario.MaxNodes):
		return fmt.Errorf("--nodes: must be from 1 to %d, is %d", scenario.MaxNodes, s.Nodes)
	case s.BusyLoops < 0 || s.BusyLoops > maxBusyLoops:
		return fmt.Errorf("--busy-loops: must be from 0 to %d, is %d", maxBusyLoops, s.BusyLoops)
	case s.Duration < 0:
		return fmt.Errorf("--duration: must not be negative, is %v", s.Duration)
	case s.Binary != "" && s.fault != "":
		return errors.New("--fault: has no effect on a program that is built already (--binary)")
	}
	if s.Seed == 0 {
		s.Seed = 1 + rand.Uint64N(1e9)
	}
	return nil
}
