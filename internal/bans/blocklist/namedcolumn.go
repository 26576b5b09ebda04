package blocklist

import (
	"fmt"
	"slices"
	"strings"
)

// beforeFirstRow returns the preamble of a CSV file. A header such as "#,ip" only looks like a comment, so it is a row if it
// has the named column and the line after the preamble does not.
func (r *reader) beforeFirstRow(text string) string {
	skipped := preamble.FindString(text)
	nextLine, _, _ := strings.Cut(text[len(skipped):], "\n")
	if r.columnName == "" || r.mentionsColumn(nextLine) {
		return skipped
	}
	lines := strings.SplitAfter(skipped, "\n")
	for i, line := range slices.Backward(lines) {
		if r.mentionsColumn(line) {
			return strings.Join(lines[:i], "")
		}
	}
	return skipped
}

func (r *reader) mentionsColumn(line string) bool {
	cells := strings.FieldsFunc(line, func(c rune) bool { return strings.ContainsRune(",;\t\"", c) })
	return slices.ContainsFunc(cells, r.isColumnName)
}

func (r *reader) isColumnName(cell string) bool {
	return strings.EqualFold(strings.TrimSpace(cell), r.columnName)
}

// moveColumnToFront swaps the named column with the first. The first row is the header.
func (r *reader) moveColumnToFront(rows []row) error {
	header := rows[0]
	i := slices.IndexFunc(header.cells, r.isColumnName)
	switch {
	case i < 0:
		const maxShown = 30
		shown := header.cells[:min(len(header.cells), maxShown)]
		return fmt.Errorf("%s:%d: has no column %q; the header has %.64q", r.name, header.line, r.columnName, shown)
	case slices.ContainsFunc(header.cells[i+1:], r.isColumnName):
		return fmt.Errorf("%s:%d: has several columns named %q; rename all but one", r.name, header.line, r.columnName)
	case i == 0:
		return nil
	}
	for _, row := range rows {
		switch {
		case len(row.cells) > len(header.cells): // the column may have moved
			return fmt.Errorf("%s:%d: has more columns than the header; put each cell that contains a separator in quotes", r.name, row.line)
		case len(row.cells) <= i:
			row.cells[0] = ""
		default:
			row.cells[0], row.cells[i] = row.cells[i], row.cells[0]
			row.isPadded[0], row.isPadded[i] = row.isPadded[i], row.isPadded[0]
		}
	}
	return nil
}
