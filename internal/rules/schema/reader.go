package schema

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/rules/document"
)

// reader reads rules from parsed values, and collects all problems. A decoder into structs
// would stop at the first one and lose its place.
type reader struct {
	file     string          // in messages: the file's name, or the entity that a body is for
	source   document.Source // of a file, to show in problems
	json     bool            // the source is JSON, often in one line, so messages name fields instead of lines
	found    int             // the number of problems, including those that were not kept
	problems []Problem
	warnings []string
}

// maxKeptProblems is the number of problems after which a reader gives up. It also bounds the
// warnings about one entity.
const maxKeptProblems = 1_000

func (r *reader) gaveUp() bool { return r.found >= maxKeptProblems }

// err returns the problems, of which there is at least one.
func (r *reader) err() error { return NewError(r.problems) }

// report adds a problem.
func (r *reader) report(at document.Position, field, format string, args ...any) {
	if !r.gaveUp() {
		r.problems = append(r.problems, r.problem(at, field, format, args...))
	}
	r.found++
}

func (r *reader) warn(at document.Position, field, format string, args ...any) {
	if len(r.warnings) >= maxKeptProblems {
		return
	}
	w := r.problem(at, field, format, args...)
	w.Source = "" // logs have one line for each warning
	r.warnings = append(r.warnings, w.String())
}

func (r *reader) problem(at document.Position, field, format string, args ...any) Problem {
	p := Problem{File: r.file, Line: max(at.Line, 1), Column: max(at.Column, 1), Field: field, Text: fmt.Sprintf(format, args...)}
	if strings.Contains(field, "."+HiddenKey) {
		return p // the line may have the key
	}
	line, ok := r.source.Line(p.Line, utf8.UTFMax*maxSourceColumns)
	if !ok {
		return p
	}
	p.Column = min(p.Column, utf8.RuneCountInString(line)+1) // the place of a value that was left out is behind the line
	p.Source = excerpt(line)
	return p
}

// excerpt returns the line if a mark can be set below one of its columns: it must be short
// and printable.
func excerpt(line string) string {
	unprintable := func(c rune) bool { return !strconv.IsPrint(c) }
	if utf8.RuneCountInString(line) > maxSourceColumns || strings.ContainsFunc(line, unprintable) {
		return ""
	}
	return line
}

// where says for an error where another field is: by line, or by field for JSON, which is
// often one line.
func (r *reader) where(at document.Position, field string) string {
	if r.json {
		return "at " + field
	}
	return fmt.Sprintf("in line %d", at.Line)
}

// entries returns the members of a mapping, in the file's order. It reports keys that come
// twice, and leaves the second one out.
func (r *reader) entries(v *document.Value, field, example string) ([]document.Member, bool) {
	if r.gaveUp() {
		return nil, false
	}
	if !r.isMapping(v) {
		r.report(v.At, field, "is %s; it must be a mapping, like %s", v.Describe(), example)
		return nil, false
	}
	list := make([]document.Member, 0, len(v.Members))
	first := make(map[string]document.Position, len(v.Members))
	for _, m := range v.Members {
		if at, twice := first[m.Key]; twice {
			r.reportDuplicate(m.At, document.Join(field, m.Key), at)
			continue
		}
		first[m.Key] = m.At
		list = append(list, m)
	}
	return list, true
}

// isMapping reports whether a value is a mapping. In JSON, so is [], because PHP writes an empty map in that way.
func (r *reader) isMapping(v *document.Value) bool {
	return v.Kind == document.Mapping || r.json && v.Kind == document.List && len(v.Items) == 0
}

func (r *reader) reportDuplicate(at document.Position, field string, first document.Position) {
	r.report(at, field, "appears twice, first in line %d; remove one of them", first.Line)
}

// items returns the items of a list.
func (r *reader) items(v *document.Value, field, example string) ([]*document.Value, bool) {
	if v.Kind != document.List {
		r.report(v.At, field, "is %s; it must be a list, like %s", v.Describe(), example)
		return nil, false
	}
	return v.Items, true
}

func (r *reader) text(v *document.Value, field, example string) (string, bool) {
	if v.Kind != document.Text {
		r.report(v.At, field, "is %s; it must be text, like %s", v.Describe(), example)
		return "", false
	}
	return v.Text, true
}

// name reads a name. In YAML, a name of digits may lack its quotes.
func (r *reader) name(v *document.Value, field, example string) (string, bool) {
	if !r.json && (v.Kind == document.Int || v.Kind == document.Fraction) {
		return v.Text, true
	}
	return r.text(v, field, example)
}

// asciiName reads the name of a tier, a rule or a counter.
func (r *reader) asciiName(v *document.Value, field, example string) string {
	name, ok := r.name(v, field, example)
	if problem := asciiNameProblem(name); ok && problem != "" {
		r.report(v.At, field, "%s", problem)
	}
	return name
}

// id reads the name of an account or client. Many programs number their customers, so JSON may have an integer too.
func (r *reader) id(v *document.Value, field, example string) (string, bool) {
	if v.Kind == document.Int {
		return v.Text, true
	}
	return r.name(v, field, example)
}

func (r *reader) integer(v *document.Value, field string) (int64, bool) {
	n, ok := v.AsInt()
	if !ok {
		r.report(v.At, field, "is %s; it must be a whole number in plain digits, like 100", v.Describe())
	}
	return n, ok
}

func (r *reader) boolean(v *document.Value, field string) (is, ok bool) {
	if is, ok = v.AsBool(); !ok {
		r.report(v.At, field, "is %s; it must be true or false", v.Describe())
	}
	return is, ok
}

// choice reads one of a field's fixed choices.
func (r *reader) choice(v *document.Value, field, example string) (string, bool) {
	text, ok := r.text(v, field, example)
	return normalizeChoice(text), ok
}

// atMost cuts the entries off after the most that are allowed, and reports the next one.
func (r *reader) atMost(entries []document.Member, most int, section string) []document.Member {
	if len(entries) <= most {
		return entries
	}
	r.report(entries[most].At, document.Join(section, entries[most].Key), "is one too many; at most %d %s are allowed", most, section)
	return entries[:most]
}

// normalizeChoice returns a choice as rule files spell it: token_bucket for Token-Bucket.
func normalizeChoice(text string) string {
	return toUnderscores.Replace(strings.ToLower(strings.TrimSpace(text)))
}

var toUnderscores = strings.NewReplacer("-", "_", " ", "_")

// reportDocument reports an error of package document about the reader's file.
func (r *reader) reportDocument(err error) {
	problem := document.AsError(err)
	if problem.At.Line > 0 && bytes.Contains(r.source.Text, []byte("secret")) {
		r.source = document.Source{} // the line may have a secret key
	}
	r.report(problem.At, problem.Field, "%s", problem.Text)
}

// parseJSON returns the text's only value, or reports what is wrong.
func (r *reader) parseJSON(data []byte, maxValues int) *document.Value {
	v, err := document.ParseJSON(data, maxValues)
	if err != nil {
		r.reportDocument(err)
	}
	return v
}

// load makes the content of a file the reader's source, or reports why it is not text.
func (r *reader) load(data []byte, maxBytes int) (ok bool) {
	r.source = document.Source{}
	if len(data) > maxBytes {
		r.report(document.Position{}, "", "is %d bytes long; at most %d are allowed", len(data), maxBytes)
		return false
	}
	text, err := textfile.Decode(data)
	if err != nil {
		r.report(document.Position{}, "", "%v", err)
		return false
	}
	if line, column := textfile.InvalidUTF8(text); line > 0 {
		r.report(document.Position{Line: line, Column: column}, "", "is not valid UTF-8 at this position; save the file as UTF-8")
		return false
	}
	r.source = document.Source{Text: text}
	return true
}

// indexed returns the path of each item of a list.
func indexed(path string) func(int) string {
	return func(i int) string { return fmt.Sprintf("%s[%d]", path, i) }
}
