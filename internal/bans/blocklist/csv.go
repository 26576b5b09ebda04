package blocklist

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

var (
	// preamble matches what may come before the first row: empty rows, comments, and Excel's line that names the separator.
	preamble = regexp.MustCompile(`^(?:(?:[ \t]*[#;].*|[ \t,;"]*|"?sep=.*)\n)*`)
	// firstSeparator finds the character that ends the first cell.
	firstSeparator = regexp.MustCompile(`^(?: *"(?:[^"]|"")*")?[^,;\t\n]*([,;\t])`)
)

// A row is a record of a CSV file.
type row struct {
	cells []string
	line  int
	// isPadded reports for each cell whether it has spaces at its ends that are not inside quotes.
	isPadded []bool
}

func (r row) isEmpty() bool { return strings.TrimSpace(strings.Join(r.cells, "")) == "" }

// readCSV takes the clients from one column.
func (r *reader) readCSV(text string) error {
	rows, err := r.splitRows(text)
	if err != nil || len(rows) == 0 {
		return err
	}
	if r.columnName != "" {
		if err := r.moveColumnToFront(rows); err != nil {
			return err
		}
	}
	first := rows[0]
	column := columnUnder(first.cells[0])
	if column == withoutHeader && r.columnName != "" {
		column = ofKeys
	}
	if column != withoutHeader {
		r.list.Header = strings.TrimSpace(first.cells[0])
		rows = slices.DeleteFunc(rows, func(other row) bool { return slices.Equal(other.cells, first.cells) }) // joined files repeat it
	}
	for _, row := range rows {
		if err := r.addRow(row, column, len(first.cells)); err != nil {
			return fmt.Errorf("%s:%d: %w", r.name, row.line, err)
		}
	}
	return nil
}

// splitRows returns the rows that are not empty.
func (r *reader) splitRows(text string) (rows []row, err error) {
	skipped := r.beforeFirstRow(text)
	body := text[len(skipped):]
	text = strings.Repeat("\n", strings.Count(skipped, "\n")) + body // so that lines keep their numbers
	lines := strings.Split(text, "\n")
	records := csv.NewReader(strings.NewReader(text))
	records.FieldsPerRecord = -1
	if found := firstSeparator.FindStringSubmatch(body); found != nil {
		records.Comma = rune(found[1][0])
	}
	records.TrimLeadingSpace = records.Comma != '\t' // it would skip an empty first cell
	for {
		cells, err := records.Read()
		if err == io.EOF {
			return rows, nil
		}
		if problem, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, fmt.Errorf("%s:%d: is neither an IP address nor a row of a CSV file: %w", r.name, problem.StartLine, problem.Err)
		}
		if err != nil {
			return nil, err
		}
		next := row{cells: cells, isPadded: findPadded(records, cells, lines)}
		next.line, _ = records.FieldPos(0)
		if !next.isEmpty() {
			rows = append(rows, next)
		}
	}
}

// findPadded returns row.isPadded for the cells that records has just read from the lines.
func findPadded(records *csv.Reader, cells, lines []string) []bool {
	isPadded := make([]bool, len(cells))
	for i, cell := range cells {
		if cell == "" {
			continue
		}
		number, start := records.FieldPos(i)
		line := lines[number-1]
		isQuoted := strings.HasPrefix(line[start-1:], `"`)
		isIndented := start > 1 && rune(line[start-2]) != records.Comma
		isPadded[i] = !isQuoted && (isIndented || cell != strings.TrimSpace(cell))
	}
	return isPadded
}

// addRow takes the client of a row. width is the number of cells in the file's first row.
func (r *reader) addRow(row row, column column, width int) error {
	text := strings.TrimSpace(row.cells[0])
	switch {
	case text == "":
		r.warn(fmt.Sprintf("skipping rows without a client, such as line %d", row.line))
		return nil
	case column == withoutHeader && slices.ContainsFunc(row.cells[1:], func(cell string) bool { return isLike(text, cell) }):
		return errors.New("has several clients, or a range; write one client or network per line, or add a header if only the first column counts")
	case column == ofKeys:
		return r.addClient(row, width)
	case isAddress(text):
		return r.add(text)
	case isEmail(text) && column != ofAddresses:
		return r.addKey(text)
	case strings.ContainsAny(text[:1], "#;") && !spreadsheetError.MatchString(text):
		return nil // a comment
	}
	return column.mismatch(text)
}
