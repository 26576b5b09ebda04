package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/bench/cluster"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/bench/rival"
)

func joinCommand() *cobra.Command {
	var ringlimit string
	var counters int
	cmd := &cobra.Command{
		Use: "join", Short: "Measure how long a third node takes to join two that are full of counters", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if counters < 1 {
				return fmt.Errorf("--counters: %d must be at least 1", counters)
			}
			return join(cmd.Context(), cmd.OutOrStdout(), ringlimit, counters)
		},
	}
	cmd.Flags().StringVar(&ringlimit, "ringlimit", "", "the ringlimit program (default: it is built)")
	cmd.Flags().IntVar(&counters, "counters", 1_000_000, "how many counters the two have")
	return cmd
}

func join(ctx context.Context, w io.Writer, ringlimit string, counters int) error {
	machine := report.ThisMachine(procsApart())
	dir, err := os.MkdirTemp("", "bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	found, err := find(ctx, dir, ringlimit)
	if err != nil {
		return err
	}
	env := &rival.Env{Dir: dir, Ringlimit: found.ringlimit, Variables: runtimeVariables()}
	defer env.Close()
	took, err := cluster.MeasureJoin(ctx, env, counters)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s\n\na third node joins two with %d counters in %s\n", machine, counters, report.Duration(took))
	return err
}

func diskCommand() *cobra.Command {
	var p cluster.DiskPlan
	cmd := &cobra.Command{
		Use: "disk", Short: "Measure what a data directory costs, and a start with ten million counters", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if p.Counters < 1 || p.Rounds < 1 || p.Slice < time.Second {
				return fmt.Errorf("--counters and --rounds must be at least 1, --slice at least 1s")
			}
			machine := report.ThisMachine(procsApart())
			if p.Dir, err = os.MkdirTemp("", "bench-"); err != nil {
				return err
			}
			defer os.RemoveAll(p.Dir)
			got, err := cluster.MeasureDisk(cmd.Context(), p, func(what string) { fmt.Fprintln(cmd.ErrOrStderr(), "measuring", what) })
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s\n\n", machine)
			return writeDisk(cmd.OutOrStdout(), &got)
		},
	}
	cmd.Flags().IntVar(&p.Counters, "counters", 10_000_000, "how many counters a node stops and starts with")
	cmd.Flags().IntVar(&p.Rounds, "rounds", 9, "how often checks are compared, with 1,000,000 counters")
	cmd.Flags().DurationVar(&p.Slice, "slice", 6*time.Second, "how long each time; changed counters are written every 3 s")
	cmd.Flags().DurationVar(&p.Pause, "pause", 4*time.Second, "how long between them, for the other node to write what has changed")
	return cmd
}

func writeDisk(w io.Writer, d *cluster.Disk) error {
	t := report.Table{Head: []string{"a node that keeps its counters on disk", ""}}
	row := func(what, value string) { t.Rows = append(t.Rows, []string{what, value}) }
	row("checks/s of 1,000,000 counters, over those without a disk", d.Checks.String())
	row(fmt.Sprintf("the slowest check while it writes %d counters", d.Counters), report.Duration(d.With))
	row("… without a disk", report.Duration(d.Without))
	row("a start with all of them", report.Duration(d.Start))
	return t.Write(w)
}
