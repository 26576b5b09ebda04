package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/bench/report"
)

// results are what a run has measured.
type results struct {
	opts     *options
	machine  string
	versions []string // of Redis and the gateways
	tables   []table
	skipped  []string // a message for each side whose program is missing
}

// A table is a workload and the sides that took turns in it.
type table struct {
	*workload
	sides []*side
}

// validate fails if the figures of some side do not describe allowed checks.
func (r *results) validate() error {
	var errs []error
	for _, t := range r.tables {
		for _, s := range t.sides {
			if !s.tally.Valid() || !s.warmUp.Valid() {
				errs = append(errs, fmt.Errorf("%s: %s: more than 1%% of the checks were not allowed by their owner", t.title, s.title))
			}
		}
	}
	return errors.Join(errs...)
}

// markdown returns the output of the run.
func (r *results) markdown() string {
	var out strings.Builder
	fmt.Fprintf(&out, "%s\n", strings.Join(append([]string{r.machine}, r.versions...), ", "))
	fmt.Fprintf(&out, "%s\n\n", r.opts.describe())
	fmt.Fprint(&out, r.ratios())
	for _, t := range r.tables {
		fmt.Fprint(&out, t.figures())
		for _, note := range t.notes() {
			fmt.Fprintf(&out, "%s\n\n", note)
		}
	}
	for _, message := range slices.Compact(slices.Sorted(slices.Values(r.skipped))) {
		fmt.Fprintf(&out, "%s\n\n", message)
	}
	return out.String()
}

// ratios divides the CPU time of each row's nodes by that of Redis, and by that of the baseline.
func (r *results) ratios() report.Table {
	ratios := report.Table{Head: []string{"Server CPU time per check, divided by that of"}}
	for _, redis := range redisSetups() {
		if slices.Contains(r.opts.redis, redis.name) {
			ratios.Head = append(ratios.Head, redis.title)
		}
	}
	if r.opts.baseline.binary != "" {
		ratios.Head = append(ratios.Head, "the baseline")
	}
	for _, t := range r.tables {
		for _, s := range t.sides {
			if len(s.nodes) == 0 {
				continue
			}
			cells := make([]string, len(ratios.Head))
			for _, other := range t.sides {
				if column := slices.Index(ratios.Head, other.title); column > 0 {
					cells[column] = cpuRatio(s, other).String()
				}
			}
			if s.baseline != nil {
				cells[len(cells)-1] = cpuRatio(s, s.baseline).String()
			}
			if strings.Join(cells, "") != "" {
				cells[0] = t.title + ": " + strings.TrimPrefix(s.title, "ringlimit, ")
				ratios.Rows = append(ratios.Rows, cells)
			}
		}
	}
	return ratios
}

// cpuRatio is the median of the rounds' ratios, because whatever slows down a round affects both sides.
func cpuRatio(s, other *side) report.Figure {
	var ratios []float64
	for round := range s.samples {
		ratios = append(ratios, serverCPU(s.samples[round])/serverCPU(other.samples[round]))
	}
	return report.FigureOf(ratios)
}

func (t table) figures() report.Table {
	columns := t.columns()
	figures := report.Table{Head: []string{t.title}}
	for _, c := range columns {
		figures.Head = append(figures.Head, c.head)
	}
	for _, s := range t.sides {
		cells := []string{s.title}
		for _, c := range columns {
			cells = append(cells, c.cell(s))
		}
		figures.Rows = append(figures.Rows, cells)
	}
	return figures
}

// notes account for every check that its owner did not allow.
func (t table) notes() (notes []string) {
	for _, s := range t.sides {
		if s.tally.Missed() > 0 {
			notes = append(notes, fmt.Sprintf("%s: %v.", s.title, s.tally))
		}
		if s.warmUp.Missed() > 0 {
			notes = append(notes, fmt.Sprintf("%s, while warming up: %v.", s.title, s.warmUp))
		}
	}
	if len(notes) == 0 {
		return []string{"No check was denied, fell back or timed out."}
	}
	return notes
}
