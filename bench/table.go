package main

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/bench/counters"
	"github.com/ringlimit/ringlimit/bench/report"
)

func tableCommand() *cobra.Command {
	p := counters.Plan{Rounds: 101, Idle: 3 * time.Second}
	cmd := &cobra.Command{
		Use:   "table",
		Short: "Measure ten million counters: memory, collections, decisions, stalls",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if p.Counters < 1000 {
				return fmt.Errorf("--counters: %d must be at least 1000", p.Counters)
			}
			machine := report.ThisMachine(procsApart())
			r, err := counters.Measure(cmd.Context(), p, func(what string) { fmt.Fprintln(cmd.ErrOrStderr(), "measuring", what) })
			if err != nil {
				return err
			}
			return writeTable(cmd.OutOrStdout(), machine, &r)
		},
	}
	cmd.Flags().IntVar(&p.Counters, "counters", 10_000_000, "how many")
	return cmd
}

func writeTable(w io.Writer, m report.Machine, r *counters.Result) error {
	fmt.Fprintf(w, "%s\n\n", m)
	t := report.Table{Head: []string{fmt.Sprintf("%d counters in one table", r.Counters), "", ""}}
	row := func(what, value, beside string) { t.Rows = append(t.Rows, []string{what, value, beside}) }
	row("bytes for a counter, without its name", fmt.Sprintf("%.1f", r.Bare.Table), fmt.Sprintf("heap grew by %.1f", r.Bare.Heap))
	row("… with a name of 31 bytes", fmt.Sprintf("%.1f", r.Named.Table), fmt.Sprintf("heap grew by %.1f", r.Named.Heap))
	row("a decision, in frames of 64", fmt.Sprintf("%.0f ns", r.Frame.Table), report.FigureOf(r.Frame.Ratios).String()+" times that in one array without locks")
	row("… allocations", fmt.Sprintf("%.3g", r.Frame.Allocations), "")
	row("a collection of garbage, processor time", fmt.Sprintf("%.2f ms", 1000*r.Collection.Table), fmt.Sprintf("1/%.0f of that with a map", r.Collection.Map/r.Collection.Table))
	for _, s := range []struct {
		what string
		w    counters.Wait
	}{{"idle", r.Stall.Idle}, {"while a fifth of the counters are made", r.Stall.Growth}, {"while all expire", r.Stall.Expiry}} {
		row("a frame of 64, p99.99, "+s.what, report.Duration(s.w.P9999), "at most "+report.Duration(s.w.Most))
	}
	return t.Write(w)
}
