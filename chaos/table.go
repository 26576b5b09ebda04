package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/ringlimit/ringlimit/chaos/judge"
	"github.com/ringlimit/ringlimit/chaos/report"
)

// show prints a verdict: promised, measured, margin.
func (s *settings) show(out io.Writer, r *report.Run) error {
	if s.json {
		return json.NewEncoder(out).Encode(r)
	}
	if r.Skipped != "" {
		_, err := fmt.Fprintf(out, "\n%s: skipped: %s\n", r.Name, r.Skipped)
		return err
	}
	verdict := r.Verdict()
	if !r.Held {
		verdict = strings.ToUpper(verdict)
	}
	fmt.Fprintf(out, "\n%s: %s (seed %d, %.1f s)\n", r.Name, verdict, r.Seed, r.Seconds)
	if r.Stuck != "" {
		fmt.Fprintf(out, "  BROKEN  %s\n", r.Stuck)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "  \t\tpromised\tmeasured\tmargin\t")
	for i := range r.Lines {
		row(w, &r.Lines[i])
	}
	if err := w.Flush(); err != nil {
		return err
	}
	for i := range r.Lines {
		details(out, &r.Lines[i])
	}
	if r.Logs != "" {
		fmt.Fprintf(out, "  logs are kept in %s\n", r.Logs)
	}
	return nil
}

func row(w io.Writer, l *judge.Line) {
	state, promised, margin := "", "", ""
	if l.Promised != nil {
		state = "ok"
		if l.Broken() {
			state = "BROKEN"
		}
		promised, margin = report.Amount(*l.Promised, l.Unit), report.Amount(*l.Promised-l.Measured, l.Unit)
	}
	if l.Inconclusive {
		state = "INCONCLUSIVE"
	}
	fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\t%s\n", state, l.Name, promised, report.Amount(l.Measured, l.Unit), margin, l.Note)
}

func details(w io.Writer, l *judge.Line) {
	if l.Details == "" {
		return
	}
	fmt.Fprintf(w, "\n  %s, for example:\n", l.Name)
	for line := range strings.Lines(l.Details) {
		fmt.Fprint(w, "    ", line)
	}
}
