package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/internal/collections/each"
)

// results are what a run has measured.
type results struct {
	heading string
	tables  []table
	idle    report.Table
}

// A table has the records of all sides for one row.
type table struct {
	title   string
	records []record
}

// A record is what was measured on one side.
type record struct {
	limiter        limiter
	samples        []traffic.Sample // one for each round
	tally          traffic.Tally    // counts requests
	fallbacks      int64            // counts checks, of which a request has up to two
	expectsDenials bool
}

func (r record) unexpectedDenials() int64 {
	if r.expectsDenials {
		return 0
	}
	return r.tally.Denied
}

// validate fails if too many requests of a side went wrong, because those cost more or less than the others.
func (r *results) validate() error {
	var errs []error
	for _, t := range r.tables {
		for _, rec := range t.records {
			missed := rec.fallbacks + rec.tally.Failed + rec.unexpectedDenials()
			if missed*100 > rec.tally.Total() {
				const format = "%s: %s: fallbacks, failures and unexpected denials exceed 1%% of the requests"
				errs = append(errs, fmt.Errorf(format, t.title, rec.limiter))
			}
		}
	}
	return errors.Join(errs...)
}

// markdown returns the output of the run.
func (r *results) markdown() string {
	var out strings.Builder
	fmt.Fprintf(&out, "%s\n\n", r.heading)
	fmt.Fprint(&out, r.summary())
	fmt.Fprint(&out, r.idle)
	for _, t := range r.tables {
		fmt.Fprint(&out, t.figures())
		for _, rec := range t.records {
			if err := rec.tally.FirstError; err != nil {
				fmt.Fprintf(&out, "%s, first failure: %v\n\n", rec.limiter, err)
			}
		}
	}
	return out.String()
}

func (r *results) summary() report.Table {
	summary := report.Table{Head: []string{
		"Service and traffic", "Added CPU time", "÷ " + string(redisReplica), "÷ " + string(redisWait),
		"Added median latency", "The same for " + string(redisReplica),
	}}
	for _, t := range r.tables {
		summary.Rows = append(summary.Rows, t.summarize(t.title, ringlimit), t.summarize(t.title+", `async`", ringlimitAsync))
	}
	return summary
}

func (t table) summarize(title string, l limiter) []string {
	return []string{
		title,
		report.FormatMicros(report.Mean(t.added(l, cpuPerRequest))),
		t.cpuRatio(l, redisReplica),
		t.cpuRatio(l, redisWait),
		report.FormatMillis(report.Median(t.added(l, p50))),
		report.FormatMillis(report.Median(t.added(redisReplica, p50))),
	}
}

func (t table) figures() report.Table {
	figures := report.Table{Head: []string{
		t.title, "CPU per request", "Added", "Requests/s", "p50", "p99", "Rounds", "Requests", "Fallbacks", "Failures", "Unexpected denials",
	}}
	for _, rec := range t.records {
		l := rec.limiter
		figures.Rows = append(figures.Rows, []string{
			string(l),
			report.FormatMicros(report.Mean(t.values(l, cpuPerRequest))),
			report.FormatMicros(report.Mean(t.added(l, cpuPerRequest))),
			report.Count(report.Median(t.values(l, requestsPerSecond))),
			report.FormatMillis(report.Median(t.values(l, p50))),
			report.FormatMillis(report.Median(t.values(l, p99))),
			strconv.Itoa(len(rec.samples)),
			humanize.Comma(rec.tally.Total()),
			humanize.Comma(rec.fallbacks),
			humanize.Comma(rec.tally.Failed),
			humanize.Comma(rec.unexpectedDenials()),
		})
	}
	return figures
}

// values returns a figure for each round, or nil if the limiter did not take part.
func (t table) values(l limiter, figure func(traffic.Sample) float64) []float64 {
	for _, rec := range t.records {
		if rec.limiter == l {
			return each.Map(rec.samples, figure)
		}
	}
	return nil
}

// added subtracts the service without a limiter round by round, because a slow round tends to affect all sides.
func (t table) added(l limiter, figure func(traffic.Sample) float64) []float64 {
	values := t.values(l, figure)
	without := t.values(noLimiter, figure)
	for round := range values {
		values[round] -= without[round]
	}
	return values
}

func (t table) cpuRatio(l, reference limiter) string {
	divisors := t.added(reference, cpuPerRequest)
	if divisors == nil {
		return ""
	}
	return report.CostRatio(t.added(l, cpuPerRequest), divisors)
}

func cpuPerRequest(s traffic.Sample) float64     { return report.Micros(s.Server) / float64(s.Checks) }
func requestsPerSecond(s traffic.Sample) float64 { return float64(s.Checks) / s.Took.Seconds() }
func p50(s traffic.Sample) float64               { return report.Micros(s.P50) }
func p99(s traffic.Sample) float64               { return report.Micros(s.P99) }
