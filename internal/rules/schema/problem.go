package schema

import (
	"cmp"
	"fmt"
	"sort"
	"strings"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/text/phrase"
)

// maxProblems is how many problems an Error lists. It only counts the others.
const maxProblems = 20

// maxSourceColumns is the length of the longest line that a Problem shows.
const maxSourceColumns = 160

// Problem is one mistake in a rule file or request body.
type Problem struct {
	File   string
	Line   int    // starting at 1
	Column int    // in characters, starting at 1
	Field  string // path of the field, like tiers.free[0].limit; may be empty
	Text   string // what is wrong, and how to fix it
	Source string // the text of the line; may be empty
}

// String returns "file:line:column: field: text", then the source line with a mark under the
// column.
func (p Problem) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s:%d:%d: ", p.File, p.Line, p.Column)
	if p.Field != "" {
		b.WriteString(p.Field + ": ")
	}
	b.WriteString(p.Text)
	if p.Source != "" {
		fmt.Fprintf(&b, "\n%6d | %s\n       | %s^", p.Line, p.Source, strings.Repeat(" ", p.Column-1))
	}
	return b.String()
}

// Error lists everything that is wrong with a rule file, in the file's order.
type Error struct {
	Problems []Problem // at least one, at most 20
	More     int       // how many further problems are not listed; reading stops after 1,000
}

func (e *Error) Error() string {
	lines := each.Map(e.Problems, Problem.String)
	if len(e.Problems)+e.More >= maxKeptProblems {
		lines = append(lines, fmt.Sprintf("… and at least %d more", e.More))
	} else if e.More > 0 {
		lines = append(lines, fmt.Sprintf("… and %d more", e.More))
	}
	return strings.Join(lines, "\n")
}

// NewError sorts the problems by place, because some are found later than others.
func NewError(problems []Problem) *Error {
	sort.SliceStable(problems, func(i, j int) bool {
		a, b := problems[i], problems[j]
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column)) < 0
	})
	listed := min(len(problems), maxProblems)
	return &Error{Problems: problems[:listed], More: len(problems) - listed}
}

// Refusal returns an *[Error] with a single problem that has no place in a text. The field may be empty.
func Refusal(file, field, format string, args ...any) error {
	return &Error{Problems: []Problem{{File: file, Line: 1, Column: 1, Field: field, Text: fmt.Sprintf(format, args...)}}}
}

// ClipName shortens an overlong name of a tier or rule for an error.
func ClipName(name string) string { return phrase.Clip(name, maxNameBytes) }
