package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/plan"
	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
	"github.com/ringlimit/ringlimit/internal/plan/report"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// planNotes says what to know before one trusts a result.
func planNotes(p *planFlags, r *plan.Result, set *rules.Set) []string {
	notes := []string{}
	if !r.Log.Fractions {
		notes = append(notes, "The timestamps are whole seconds, so all requests in the same second count as one burst.")
	}
	for rule := range set.Rules() {
		if rule.Holds() && !r.Log.Durations {
			notes = append(notes, "The log does not record how long requests took, so each request releases its slot or estimate immediately.")
			break
		}
	}
	if i := slices.IndexFunc(r.Rules, func(r *plan.Rule) bool { return r.Requests == 0 }); i >= 0 && p.rules != "" {
		notes = append(notes, fmt.Sprintf("%q matches no request. Either the log lacks the method or route, or the rule needs --client, --tier or --attribute.", r.Rules[i].Name))
	}
	if p.madeUpKeys && p.rules == "" {
		notes = append(notes, "The proposal covers limits per key. The per-IP backstop also applies, and may deny clients that stay within the proposal.")
	}
	if r.Logged > 0 {
		notes = append(notes, fmt.Sprintf("%s requests have status 429 in the log. These rules deny %s of them, and %s other requests.",
			humanize.Comma(r.Logged), humanize.Comma(r.Agreed), humanize.Comma(r.Refused-r.Agreed)))
	}
	if r.Undecided > 0 {
		notes = append(notes, humanize.Comma(r.Undecided)+" requests were skipped: their counters would need more than 1 GiB, or their paths are too ambiguous.")
	}
	return notes
}

// planText prints a result.
type planText struct {
	w io.Writer
	*plan.Result
	names report.Names // in the page; nil: it has none
}

// plotWidth is how many characters a plot has at most; one in a table has a third of it.
const plotWidth = 60

func (t planText) write(p *planFlags, page *report.Page) {
	t.log()
	for _, note := range page.Notes {
		if slices.Contains(page.Warnings, note) {
			note = "Warning: " + note
		}
		fmt.Fprintln(t.w, note)
	}
	if page.Proposal != "" && p.proposal == "" {
		fmt.Fprintf(t.w, "\n%s", page.Proposal)
	}
	fmt.Fprintf(t.w, "\n%s would have been denied, from %s of %s clients.\n\n", part(t.Refused, t.Log.Requests, "requests"), humanize.Comma(t.RefusedClients), humanize.Comma(t.Clients))
	t.plots(t.Traffic, t.Series)
	t.rules()
	if len(t.Top) > 0 {
		rows := [][]string{{"CLIENT", "DENIED", "BY", "FIRST", "LAST"}}
		for _, c := range t.Top {
			rows = append(rows, []string{t.client(c), humanize.Comma(c.Refused), c.Rule, c.First.Format(time.DateTime), c.Last.Format(time.DateTime)})
		}
		fmt.Fprintln(t.w)
		table(t.w, rows)
	}
	t.comparison()
	for _, c := range t.Named {
		t.named(c)
	}
	for _, file := range [][2]string{{"proposal", p.proposal}, {"report", p.report}} {
		if file[1] != "" {
			fmt.Fprintf(t.w, "\nThe %s is in %s.\n", file[0], file[1])
		}
	}
}

func (t planText) log() {
	l := t.Log
	var formats []string
	for _, s := range l.Samples {
		formats = append(formats, s.Format)
	}
	fmt.Fprintf(t.w, "%s (%s) from %s to %s UTC.\n", english.Plural(int(l.Requests), "request", ""),
		strings.Join(formats, ", "), l.From.Format(time.DateTime), l.To.Format(time.DateTime))
	for _, s := range l.Samples {
		t.sample(s)
	}
	trouble := func(head string, of accesslog.Trouble) {
		fmt.Fprintf(t.w, "%s, for example %s:%d, which %s\n", head, printable(of.File), of.Line, of.What)
		if of.Example != "" {
			fmt.Fprintln(t.w, "   ", printable(strings.ToValidUTF8(of.Example, "?")))
		}
	}
	for _, unread := range l.Unread {
		trouble("Skipped: "+part(unread.Count, l.Lines, "lines"), unread)
	}
	for _, doubt := range l.Doubts {
		trouble("Suspicious: "+english.Plural(int(doubt.Count), "line", ""), doubt)
	}
}

// sample shows how a line was read, so that a misreading is easy to see.
func (t planText) sample(s accesslog.Sample) {
	fields := []string{
		s.Time.Format("2006-01-02 15:04:05.999999 UTC"),
		fmt.Sprintf("client %s (%s)", printable(fmt.Sprintf("%.48s", s.Client)), s.ClientField),
		fmt.Sprintf("%.80s", cmp.Or(s.Route, "no route (see --path)")),
	}
	if s.Status != 0 {
		fields = append(fields, fmt.Sprint("status ", s.Status))
	}
	if s.Duration != 0 {
		fields = append(fields, fmt.Sprint("took ", s.Duration))
	}
	fmt.Fprintf(t.w, "%s:%d was read as: %s\n", printable(s.File), s.Line, strings.Join(fields, ", "))
}

// part returns "5 of 1,000 requests (0.5 %)".
func part(n, of int64, unit string) string {
	return fmt.Sprintf("%s of %s %s (%s%%)", humanize.Comma(n), humanize.Comma(of), unit, humanize.FtoaWithDigits(100*float64(n)/float64(max(of, 1))+0.0005, 3))
}

func (t planText) plots(traffic, refused []int64) {
	rows := [][]string{}
	for i, series := range [][]int64{traffic, refused} {
		line, most, steps := sparkline(series, plotWidth)
		rows = append(rows, []string{[]string{"requests", "denied"}[i], line, fmt.Sprintf("up to %s in %v", humanize.Comma(most), duration.Text(t.Step*time.Duration(steps)))})
	}
	table(t.w, rows)
}

// sparkline draws a series in up to so many characters. It also returns what the highest stands for, and how many
// steps each does.
func sparkline(series []int64, width int) (line string, most int64, steps int) {
	steps = (len(series) + width - 1) / width
	sums := make([]int64, (len(series)+steps-1)/steps)
	for i, n := range series {
		sums[i/steps] += n
	}
	most = slices.Max(sums)
	for _, n := range sums {
		line += string([]rune("·▁▂▃▄▅▆▇█")[(8*n+max(most, 1)-1)/max(most, 1)])
	}
	return line, most, steps
}

func (t planText) rules() {
	rows := [][]string{{"RULE", "LIMIT", "REQUESTS", "DENIED", "CLIENTS", "WHEN"}}
	for _, r := range t.Rules {
		when, _, _ := sparkline(r.Series, plotWidth/3)
		limit := r.Limit
		if r.Shadow {
			limit += ", shadow"
		}
		if r.Delayed > 0 {
			limit += "; " + humanize.Comma(r.Delayed) + " delayed"
		}
		rows = append(rows, []string{r.Name, limit, humanize.Comma(r.Requests), humanize.Comma(r.Refused), humanize.Comma(r.RefusedClients), when})
	}
	fmt.Fprintln(t.w)
	table(t.w, rows)
}

// client returns a key, and its name in the page.
func (t planText) client(c *plan.Client) string {
	name := printable(fmt.Sprintf("%.48s", c.Key))
	if t.names != nil {
		name += " (" + t.names(c.Key) + ")"
	}
	return name
}

// mostChanges is how many differences of rules are printed.
const mostChanges = 20

func (t planText) comparison() {
	a := t.Against
	if a == nil {
		return
	}
	fmt.Fprintf(t.w, "\nThe current rules deny %s requests, from %s clients. The new rules deny %s that were allowed, and allow %s that were denied.\n",
		humanize.Comma(a.Refused), humanize.Comma(a.RefusedClients), humanize.Comma(a.NewlyRefused), humanize.Comma(a.NewlyAdmitted))
	for _, change := range a.Changes[:min(len(a.Changes), mostChanges)] {
		fmt.Fprintf(t.w, "    %.160s\n", change)
	}
	if len(a.Changes) > mostChanges {
		fmt.Fprintf(t.w, "    … and %d more\n", len(a.Changes)-mostChanges)
	}
	rows := [][]string{{"CLIENT", "DENIED BEFORE", "NOW"}}
	for _, c := range slices.Concat(a.Worse, a.Better) {
		rows = append(rows, []string{t.client(c), humanize.Comma(c.Before), humanize.Comma(c.Refused)})
	}
	if len(rows) > 1 {
		fmt.Fprintln(t.w)
		table(t.w, rows)
	}
}

func (t planText) named(c *plan.Client) {
	if c.Requests == 0 {
		fmt.Fprintf(t.w, "\n%s does not appear as a client in the log. If the client sends a key, use the key instead of the IP address.\n", t.client(c))
		return
	}
	fmt.Fprintf(t.w, "\n%s: %s denied", t.client(c), part(c.Refused, c.Requests, "requests"))
	if c.Refused > 0 {
		fmt.Fprintf(t.w, ", from %s to %s, last by %s", c.First.Format(time.DateTime), c.Last.Format(time.DateTime), c.Rule)
	}
	if t.Against != nil {
		fmt.Fprintf(t.w, "; the current rules deny %s", humanize.Comma(c.Before))
	}
	fmt.Fprintln(t.w, ".")
	t.plots(c.Traffic, c.Series)
}
