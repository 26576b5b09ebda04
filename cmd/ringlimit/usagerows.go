package main

import (
	"bufio"
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/status"
)

// usageColumns say how the lines of an export are printed.
type usageColumns struct {
	tableHeader, csvHeader []string
	none                   string // takes the place of an empty table
	tableRow, csvRow       func(*adminapi.UsageLine) []string
	object                 func(*adminapi.UsageLine) any
}

// counterColumns are those of usage --all.
var counterColumns = usageColumns{
	tableHeader: []string{"TIER", "RULE", "CLIENT", "USED", "LIMIT", "RESETS", "STATE"},
	csvHeader: []string{
		"tier", "rule", "client", "account", "by", "used", "limit", "remaining", "in_use", "region_share",
		"reset_at", "state", "blocked_until", "shadow",
	},
	none:     "no counter matches",
	tableRow: counterInTable,
	csvRow:   counterInCSV,
	object:   func(line *adminapi.UsageLine) any { return line.Counter },
}

// A counterWriter prints the lines of an export. It writes only whole rows.
type counterWriter interface {
	write(*adminapi.UsageLine) error
	// end follows the last counter of a complete list.
	end() error
}

// newCounterWriter returns a writer that leaves it to the caller to flush w.
func newCounterWriter(f format, columns usageColumns, w *bufio.Writer) counterWriter {
	switch f {
	case jsonFormat:
		return counterLines{columns: columns, encoder: jsontext.NewEncoder(w)}
	case csvFormat:
		return &counterCSV{columns: columns, w: csv.NewWriter(w)} // it adds no buffer to a bufio.Writer
	default:
		return &counterTable{columns: columns, w: w}
	}
}

// counterLines writes one JSON object in each line.
type counterLines struct {
	columns usageColumns
	encoder *jsontext.Encoder
}

func (l counterLines) write(line *adminapi.UsageLine) error {
	return json.MarshalEncode(l.encoder, l.columns.object(line), json.Deterministic(true))
}

func (counterLines) end() error { return nil }

// tableRows is how many rows a counterTable sorts and aligns at a time.
const tableRows = 1000

type counterTable struct {
	columns usageColumns
	w       io.Writer
	rows    [][]string
	begun   bool
}

func counterInTable(line *adminapi.UsageLine) []string {
	c := line.Counter
	resets := "-"
	if c.Used > c.InUse {
		resets = c.ResetAt.Format(time.RFC3339)
	}
	return []string{
		tableCell(c.Tier), tableCell(c.Rule), tableCell(whoseCounter(c.Client, c.Account, c.By)),
		strconv.FormatInt(c.Used, 10), strconv.FormatInt(c.Limit, 10), resets, stateWithNotes(c),
	}
}

func (t *counterTable) write(line *adminapi.UsageLine) error {
	t.rows = append(t.rows, t.columns.tableRow(line))
	if len(t.rows) == tableRows {
		t.flush()
	}
	return nil
}

func (t *counterTable) end() error {
	if !t.begun && len(t.rows) == 0 {
		_, err := fmt.Fprintln(t.w, t.columns.none)
		return err
	}
	t.flush()
	return nil
}

func (t *counterTable) flush() {
	slices.SortFunc(t.rows, slices.Compare)
	if !t.begun {
		t.rows = slices.Insert(t.rows, 0, t.columns.tableHeader)
	}
	table(t.w, t.rows)
	t.rows, t.begun = t.rows[:0], true
}

func tableCell(text string) string { return printable(cmp.Or(text, "-")) }

// whoseCounter returns all values that a counter counts by.
func whoseCounter(client, account string, by map[string]string) string {
	var values []string
	if client != "" {
		values = append(values, client)
	}
	if account != "" {
		values = append(values, "account="+account)
	}
	return strings.Join(append(values, otherValues(by)...), ",")
}

// otherValues returns a counter's By as sorted pairs, such as org=acme.
func otherValues(by map[string]string) (pairs []string) {
	if len(by) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(by)) {
		pairs = append(pairs, strings.TrimPrefix(name, "attribute ")+"="+by[name])
	}
	return pairs
}

func stateWithNotes(c *status.Counter) string {
	text := strings.ReplaceAll(c.State, "_", " ")
	if !c.BlockedUntil.IsZero() {
		text += " until " + c.BlockedUntil.Format(time.RFC3339)
	}
	if c.Shadow {
		text += ", shadow"
	}
	if c.PlanUnknown {
		text += ", plan unknown"
	}
	usage := limitUsage{InUse: c.InUse, RegionShare: c.RegionShare}
	return text + usage.notes()
}

type counterCSV struct {
	columns usageColumns
	w       *csv.Writer
	begun   bool
}

func counterInCSV(line *adminapi.UsageLine) []string {
	c := line.Counter
	var regionShare, blockedUntil string
	if c.RegionShare != nil {
		regionShare = strconv.FormatInt(*c.RegionShare, 10)
	}
	if !c.BlockedUntil.IsZero() {
		blockedUntil = c.BlockedUntil.Format(time.RFC3339)
	}
	return []string{
		asText(c.Tier), asText(c.Rule), asText(c.Client), asText(c.Account), asText(strings.Join(otherValues(c.By), ",")),
		strconv.FormatInt(c.Used, 10), strconv.FormatInt(c.Limit, 10), strconv.FormatInt(c.Remaining, 10),
		strconv.FormatInt(c.InUse, 10), regionShare,
		c.ResetAt.Format(time.RFC3339), c.State, blockedUntil, strconv.FormatBool(c.Shadow),
	}
}

func (f *counterCSV) write(line *adminapi.UsageLine) error {
	return f.writeRows(f.columns.csvRow(line))
}

func (f *counterCSV) end() error { return f.writeRows() }

// writeRows writes the header before the first row, so that a command that is refused prints nothing.
func (f *counterCSV) writeRows(rows ...[]string) error {
	if !f.begun {
		rows, f.begun = slices.Insert(rows, 0, f.columns.csvHeader), true
	}
	for _, row := range rows {
		if err := f.w.Write(row); err != nil {
			return err
		}
	}
	return nil
}

var (
	// convertedWord matches what begins with a letter, and yet becomes a date or a truth value in a spreadsheet.
	convertedWord = regexp.MustCompile(`(?i)^((true|false)\s*$|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/., ]*\d[-/., \d]*$)`)
	// innerFormula matches a formula that gets its own cell if a spreadsheet splits at other separators than commas.
	innerFormula = regexp.MustCompile(`([;\t\r\n])([\s"]*[-=+@])`)
)

// asText puts an apostrophe before a name that a spreadsheet would run as a formula, or change to a number or a date.
func asText(name string) string {
	if name == "" {
		return ""
	}
	if strings.ContainsAny(name, ";\t\r\n") {
		name = innerFormula.ReplaceAllString(name, "$1'$2")
	}
	first, _ := utf8.DecodeRuneInString(name)
	isWord := unicode.IsLetter(first) || first == '~' || first == '_'
	if isWord && !convertedWord.MatchString(name) {
		return name
	}
	return "'" + name
}

// totalColumns are those of usage --previous.
var totalColumns = usageColumns{
	tableHeader: []string{"TIER", "RULE", "CLIENT", "USED", "START", "END"},
	csvHeader:   []string{"tier", "rule", "client", "account", "by", "used", "start", "end"},
	none:        "no usage in the previous period",
	tableRow:    totalInTable,
	csvRow:      totalInCSV,
	object:      func(line *adminapi.UsageLine) any { return line.Total },
}

func totalInTable(line *adminapi.UsageLine) []string {
	t := line.Total
	return []string{
		tableCell(t.Tier), tableCell(t.Rule), tableCell(whoseCounter(t.Client, t.Account, t.By)),
		strconv.FormatInt(t.Used, 10), t.Start.Format(time.RFC3339), t.End.Format(time.RFC3339),
	}
}

func totalInCSV(line *adminapi.UsageLine) []string {
	t := line.Total
	return []string{
		asText(t.Tier), asText(t.Rule), asText(t.Client), asText(t.Account), asText(strings.Join(otherValues(t.By), ",")),
		strconv.FormatInt(t.Used, 10), t.Start.Format(time.RFC3339), t.End.Format(time.RFC3339),
	}
}
