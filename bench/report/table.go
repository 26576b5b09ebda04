package report

import (
	"strings"
	"unicode/utf8"
)

// Table is a table as Markdown, aligned so that it can be read as it is.
type Table struct {
	Head []string
	Rows [][]string
}

// String returns the table and an empty line, or nothing if it has no rows. All columns but the first are aligned to the right.
func (t Table) String() string {
	if len(t.Rows) == 0 {
		return ""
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
	var b strings.Builder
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
	return b.String() + "\n"
}
