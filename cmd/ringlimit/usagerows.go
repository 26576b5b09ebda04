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

	"github.com/ringlimit/ringlimit/internal/status"
)

// A counterWriter prints the counters of usage --all. It writes only whole rows.
type counterWriter interface {
	write(*status.Counter) error
	// end follows the last counter of a complete list.
	end() error
}

// newCounterWriter returns a writer that leaves it to the caller to flush w.
func newCounterWriter(f format, w *bufio.Writer) counterWriter {
	switch f {
	case jsonFormat:
		return counterLines{jsontext.NewEncoder(w)}
	case csvFormat:
		return &counterCSV{w: csv.NewWriter(w)} // it adds no buffer to a bufio.Writer
	default:
		return &counterTable{w: w}
	}
}

// counterLines writes one JSON object in each line.
type counterLines struct{ encoder *jsontext.Encoder }

func (l counterLines) write(c *status.Counter) error {
	return json.MarshalEncode(l.encoder, c, json.Deterministic(true))
}

func (counterLines) end() error { return nil }

// tableRows is how many rows a counterTable sorts and aligns at a time.
const tableRows = 1000

type counterTable struct {
	w     io.Writer
	rows  [][]string
	begun bool
}

func (t *counterTable) write(c *status.Counter) error {
	resets := "-"
	if c.Used > c.InUse {
		resets = c.ResetAt.Format(time.RFC3339)
	}
	t.rows = append(t.rows, []string{
		tableCell(c.Tier), tableCell(c.Rule), tableCell(whoseCounter(c)),
		strconv.FormatInt(c.Used, 10), strconv.FormatInt(c.Limit, 10), resets, stateWithNotes(c),
	})
	if len(t.rows) == tableRows {
		t.flush()
	}
	return nil
}

func (t *counterTable) end() error {
	if !t.begun && len(t.rows) == 0 {
		_, err := fmt.Fprintln(t.w, "no counter matches")
		return err
	}
	t.flush()
	return nil
}

func (t *counterTable) flush() {
	slices.SortFunc(t.rows, slices.Compare)
	if !t.begun {
		t.rows = slices.Insert(t.rows, 0, []string{"TIER", "RULE", "CLIENT", "USED", "LIMIT", "RESETS", "STATE"})
	}
	table(t.w, t.rows)
	t.rows, t.begun = t.rows[:0], true
}

func tableCell(text string) string { return printable(cmp.Or(text, "-")) }

// whoseCounter returns all values that a counter counts by.
func whoseCounter(c *status.Counter) string {
	var values []string
	if c.Client != "" {
		values = append(values, c.Client)
	}
	if c.Account != "" {
		values = append(values, "account="+c.Account)
	}
	return strings.Join(append(values, otherValues(c)...), ",")
}

// otherValues returns the counter's By as sorted pairs, such as org=acme.
func otherValues(c *status.Counter) (pairs []string) {
	if len(c.By) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.By)) {
		pairs = append(pairs, strings.TrimPrefix(name, "attribute ")+"="+c.By[name])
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

var csvHeader = []string{
	"tier", "rule", "client", "account", "by", "used", "limit", "remaining", "in_use", "region_share",
	"reset_at", "state", "blocked_until", "shadow",
}

type counterCSV struct {
	w     *csv.Writer
	begun bool
}

func (f *counterCSV) write(c *status.Counter) error {
	var regionShare, blockedUntil string
	if c.RegionShare != nil {
		regionShare = strconv.FormatInt(*c.RegionShare, 10)
	}
	if !c.BlockedUntil.IsZero() {
		blockedUntil = c.BlockedUntil.Format(time.RFC3339)
	}
	return f.writeRows([]string{
		asText(c.Tier), asText(c.Rule), asText(c.Client), asText(c.Account), asText(strings.Join(otherValues(c), ",")),
		strconv.FormatInt(c.Used, 10), strconv.FormatInt(c.Limit, 10), strconv.FormatInt(c.Remaining, 10),
		strconv.FormatInt(c.InUse, 10), regionShare,
		c.ResetAt.Format(time.RFC3339), c.State, blockedUntil, strconv.FormatBool(c.Shadow),
	})
}

func (f *counterCSV) end() error { return f.writeRows() }

// writeRows writes the header before the first row, so that a command that is refused prints nothing.
func (f *counterCSV) writeRows(rows ...[]string) error {
	if !f.begun {
		rows, f.begun = slices.Insert(rows, 0, csvHeader), true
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
