package report

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/bench/load"
)

// Table is a table as Markdown, aligned so that it can be read as it is.
type Table struct {
	Head []string
	Rows [][]string
}

// Write is like [Table.Append], for any writer.
func (t Table) Write(w io.Writer) error {
	var b bytes.Buffer
	t.Append(&b)
	_, err := b.WriteTo(w)
	return err
}

// Append adds the table and an empty line, unless it has no rows. All columns but the first are aligned to the right.
func (t Table) Append(b *bytes.Buffer) {
	if len(t.Rows) == 0 {
		return
	}
	widths := make([]int, len(t.Head))
	for _, row := range append([][]string{t.Head}, t.Rows...) {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	rule := make([]string, len(widths))
	for i, width := range widths {
		rule[i] = strings.Repeat("-", max(2, width-1)) + ":"
	}
	rule[0] = strings.Repeat("-", max(3, widths[0]))
	for _, row := range append([][]string{t.Head, rule}, t.Rows...) {
		for i, cell := range row {
			pad := strings.Repeat(" ", max(0, widths[i]-utf8.RuneCountInString(cell)))
			if i == 0 {
				cell, pad = cell+pad, ""
			}
			b.WriteString("| " + pad + cell + " ")
		}
		b.WriteString("|\n")
	}
	b.WriteString("\n")
}

// Group is rivals that are compared with each other, the first of them with each of
// the others.
type Group struct {
	Name   string
	Rivals []string
}

// Cells writes a table for each cell: its groups, and in them the rivals.
func (r *Results) Cells(w io.Writer, cells []load.Cell, groups []Group) error {
	for _, c := range cells {
		t := Table{Head: []string{c.String(), "checks/s", "(min–max)", "p50 µs", "p99 µs", "client CPU µs", "server CPU µs", "ringlimit ×"}}
		for _, g := range groups {
			t.Rows = append(t.Rows, r.rows(c, g)...)
		}
		if err := t.Write(w); err != nil {
			return err
		}
		if err := r.failures(w, c, groups); err != nil {
			return err
		}
	}
	return nil
}

// failures says below a table what is not in it.
func (r *Results) failures(w io.Writer, c load.Cell, groups []Group) error {
	var b strings.Builder
	for _, g := range groups {
		for _, name := range g.Rivals {
			if why, failed := r.Failed(Place{name, c}); failed {
				fmt.Fprintf(&b, "%s is not counted here: %.240s\n\n", name, why) // a server's answer may be long
			}
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (r *Results) rows(c load.Cell, g Group) (rows [][]string) {
	for _, name := range g.Rivals {
		p := Place{name, c}
		rate, ok := r.Figure(p, Rate)
		if !ok {
			continue
		}
		row := []string{name, Count(rate.Median), Count(rate.Min) + "–" + Count(rate.Max)}
		for _, m := range []Metric{P50, P99, ClientCPU, ServerCPU} {
			f, _ := r.Figure(p, m)
			row = append(row, Number(f.Median))
		}
		rows = append(rows, append(row, r.against(Place{g.Rivals[0], c}, p)))
	}
	if len(rows) > 0 {
		rows = append([][]string{append([]string{"*" + g.Name + "*"}, make([]string, len(rows[0])-1)...)}, rows...)
	}
	return rows
}

// against is how many times as many checks a second the first of a group does.
func (r *Results) against(first, p Place) string {
	f, ok := r.Ratio(first, p)
	if first == p || !ok {
		return ""
	}
	return f.String()
}
