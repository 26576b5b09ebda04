// Command bench runs ringlimit and its peers on this machine in alternation, on the
// same work, and prints how they compare. See README.md.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/bench/rival"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := new(options).command().ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		stop()
		os.Exit(1)
	}
}

// options are the flags of a run.
type options struct {
	only, ringlimit string
	callers         []int
	keys            []string
	rounds          int
	slice           time.Duration
}

func (o *options) command() *cobra.Command {
	cmd := &cobra.Command{
		Use:           "bench",
		Short:         "Compare ringlimit with its peers on this machine",
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE:          func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	f := cmd.Flags()
	f.StringVar(&o.only, "only", "", "regular expression: only rivals whose name matches")
	f.StringVar(&o.ringlimit, "ringlimit", "", "the ringlimit program (default: it is built)")
	f.IntSliceVar(&o.callers, "callers", []int{64}, "how many callers ask at once")
	f.StringSliceVar(&o.keys, "keys", []string{"uniform-10k"}, "which keys they ask for: one or uniform-N")
	f.IntVar(&o.rounds, "rounds", 3, "how often each rival has its turn in each cell")
	f.DurationVar(&o.slice, "slice", 900*time.Millisecond, "how long it is measured each time")
	cmd.AddCommand(workerCommand(), serveCommand(), listCommand(), tableCommand(), joinCommand(), diskCommand())
	return cmd
}

// plan is what the flags ask for.
func (o *options) plan() (plan, error) {
	if len(o.callers) == 0 || len(o.keys) == 0 {
		return plan{}, fmt.Errorf("--callers and --keys must have one entry at least")
	}
	p := plan{Cells: each(o.callers, o.keys), Callers: o.callers, Rounds: o.rounds, Slice: o.slice}
	if o.rounds < 1 || o.slice < 10*time.Millisecond {
		return p, fmt.Errorf("--rounds must be at least 1, and --slice at least 10ms")
	}
	if err := checkCells(p.Cells); err != nil {
		return p, err
	}
	var err error
	p.Entries, err = matching(rival.All(), o.only)
	return p, err
}

func (o *options) run(cmd *cobra.Command) error {
	p, err := o.plan()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	found, err := find(cmd.Context(), dir, o.ringlimit)
	if err != nil {
		return err
	}
	b := &bench{
		plan: p, programs: found, progress: cmd.ErrOrStderr(),
		machine: report.ThisMachine(procsApart()), versions: versions(cmd.Context(), found.redis),
	}
	if err := b.run(cmd.Context()); err != nil {
		return err
	}
	return b.tell(cmd.OutOrStdout())
}

func serveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "serve KIND", Hidden: true, Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return rival.Serve(cmd.Context(), cmd.OutOrStdout(), args[0], args[1:])
		},
	}
}

func listCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the rivals", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, e := range rival.All() {
				if _, err := fmt.Fprintf(cmd.OutOrStdout(), "%-24s %-24s  %s\n", e.Name, e.Kind, e.What); err != nil {
					return err
				}
			}
			return nil
		},
	}
}
