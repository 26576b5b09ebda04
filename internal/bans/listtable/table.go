// Package listtable stores a long list of blocked or exempt addresses and keys as one sorted text. An entry
// takes little more memory than its name, and nodes replicate the text as a whole.
//
// The text has a line for each entry: its name, and if the entry ends, a tab and the time in RFC 3339 format.
// Data directories have this form, so it must not change.
package listtable

import (
	"fmt"
	"iter"
	"slices"
	"sort"
	"strings"
	"time"
)

// Row is an entry of a list.
type Row struct {
	Name   string    // such as "ip=192.0.2.1"; see [Accepts]
	Until  time.Time // the zero Time means never
	Secret bool      // the name has a key that is yet to be hashed
}

// secretMark ends the line of a secret row. Such a line is never stored or sent.
const secretMark = "\tsecret"

// Accepts reports whether a row can have this name. It leaves out names that would need escaping.
func Accepts(name string) bool {
	isSimple := strings.HasPrefix(name, "ip=") || strings.HasPrefix(name, "client=")
	return isSimple && !strings.ContainsAny(name, "&%\"\t\r\n")
}

// Table is an immutable list of rows, sorted by name. A nil Table is empty.
type Table struct {
	text   string
	starts []int32 // of the lines
}

// New returns a table of the rows, which it reorders. Of several rows with one name, it keeps the latest end.
func New(rows []Row) *Table {
	if len(rows) == 0 {
		return nil
	}
	slices.SortFunc(rows, func(a, b Row) int { return strings.Compare(a.Name, b.Name) })
	starts := make([]int32, 0, len(rows))
	var text []byte
	for i, row := range rows {
		if i+1 < len(rows) && rows[i+1].Name == row.Name {
			rows[i+1] = combine(row, rows[i+1])
			continue
		}
		starts = append(starts, int32(len(text)))
		text = row.appendLine(text)
	}
	return &Table{text: string(text[:len(text)-1]), starts: starts}
}

func combine(a, b Row) Row {
	if b.Until.IsZero() || !a.Until.IsZero() && b.Until.After(a.Until) {
		a.Until = b.Until
	}
	a.Secret = a.Secret || b.Secret
	return a
}

func (r Row) appendLine(text []byte) []byte {
	text = append(text, r.Name...)
	if !r.Until.IsZero() {
		text = append(text, '\t')
		text = r.Until.UTC().AppendFormat(text, time.RFC3339Nano)
	}
	if r.Secret {
		text = append(text, secretMark...)
	}
	return append(text, '\n')
}

func parseLine(line string) (Row, error) {
	line, secret := strings.CutSuffix(line, secretMark)
	name, end, ends := strings.Cut(line, "\t")
	if !ends {
		return Row{Name: name, Secret: secret}, nil
	}
	until, err := time.Parse(time.RFC3339Nano, end)
	return Row{Name: name, Until: until, Secret: secret}, err
}

// Parse reads what [Table.Text] returns.
func Parse(text string) (*Table, error) {
	t := &Table{text: text}
	previous := ""
	start := 0
	for line := range strings.SplitSeq(text, "\n") {
		row, err := parseLine(line)
		if err != nil || !Accepts(row.Name) || row.Name <= previous {
			return nil, fmt.Errorf("line %d of the list is malformed or out of order", t.Len()+1)
		}
		t.starts = append(t.starts, int32(start))
		start += len(line) + 1
		previous = row.Name
	}
	return t, nil
}

// Text returns the form in which the table is stored. It is equal for equal tables.
func (t *Table) Text() string {
	if t == nil {
		return ""
	}
	return t.text
}

// Len returns the number of rows.
func (t *Table) Len() int {
	if t == nil {
		return 0
	}
	return len(t.starts)
}

func (t *Table) line(i int) string {
	line, _, _ := strings.Cut(t.text[t.starts[i]:], "\n")
	return line
}

func (t *Table) name(i int) string {
	name, _, _ := strings.Cut(t.line(i), "\t")
	return name
}

// Row returns the row with this index. It does not allocate.
func (t *Table) Row(i int) Row {
	row, _ := parseLine(t.line(i)) // cannot fail: New has written the line, or Parse has checked it
	return row
}

// Find returns the row with this name.
func (t *Table) Find(name string) (Row, bool) {
	i, found := sort.Find(t.Len(), func(i int) int { return strings.Compare(name, t.name(i)) })
	if !found {
		return Row{}, false
	}
	return t.Row(i), true
}

// All yields the rows in order.
func (t *Table) All() iter.Seq[Row] {
	return func(yield func(Row) bool) {
		for i := range t.Len() {
			if !yield(t.Row(i)) {
				return
			}
		}
	}
}

// Changed yields, in order, the names of the rows that differ or that only one of the tables has.
func Changed(a, b *Table) iter.Seq[string] {
	return func(yield func(string) bool) {
		if a == b {
			return
		}
		more := true
		for i, j := 0, 0; more && (i < a.Len() || j < b.Len()); {
			switch {
			case j == b.Len() || i < a.Len() && a.name(i) < b.name(j):
				more = yield(a.name(i))
				i++
			case i == a.Len() || b.name(j) < a.name(i):
				more = yield(b.name(j))
				j++
			default:
				more = a.line(i) == b.line(j) || yield(a.name(i))
				i++
				j++
			}
		}
	}
}

// Patch returns t with the changes that lead from one table to another.
func (t *Table) Patch(from, to *Table) *Table {
	changed := slices.Collect(Changed(from, to))
	var rows []Row
	for row := range t.All() {
		if _, found := slices.BinarySearch(changed, row.Name); !found {
			rows = append(rows, row)
		}
	}
	for _, name := range changed {
		if row, found := to.Find(name); found {
			rows = append(rows, row)
		}
	}
	return New(rows)
}
