package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// mistake is an error of the library, with the text around it.
type mistake struct {
	message       string
	before, after []byte   // the text on either side of the place where the library gave up
	at            Position // that place
	start         Position // of the quote, bracket, key or block that it was reading
}

func newMistake(text []byte, linesBefore int, err error) mistake {
	cause, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		cause = &yaml.LoadError{Message: err.Error()}
	}
	offset := 0
	if cause.Stage == yaml.ReaderStage { // it counts bytes, and no lines
		offset = cause.Mark.Index
		cause.Mark.Line = bytes.Count(text[:offset], []byte("\n")) + 1
	} else {
		for range cause.Mark.Index {
			_, size := utf8.DecodeRune(text[offset:])
			offset += size
		}
	}
	return mistake{
		message: cause.Message, before: text[:offset], after: text[offset:],
		at:    Position{linesBefore + cause.Mark.Line, max(cause.Mark.Column, 1)},
		start: Position{linesBefore + cause.ContextMark.Line, cause.ContextMark.Column},
	}
}

// tightKey matches a key without a space after its colon, up to a bracket that starts its value or is in its quotes.
var tightKey = regexp.MustCompile(`(?:^|[{,])\s*([\w.-]+:)(?:|"[^"]*|'[^']*)[][{}]$`)

// missingSpace returns the offset at which a space would correct the mistake, as in {by:[ip]} or "a"# comment.
// Such text has only one possible meaning, and other readers of YAML accept it.
func (m mistake) missingSpace() (offset int, ok bool) {
	if m.message == "found a comment without preceding whitespace" {
		return len(m.before), true
	}
	if m.message != "did not find expected ',' or '}'" || len(m.after) == 0 {
		return 0, false
	}
	const maxPairBytes = 1024
	from := max(bytes.LastIndexByte(m.before, '\n')+1, len(m.before)-maxPairBytes)
	match := tightKey.FindStringSubmatchIndex(string(m.before[from:]) + string(m.after[:1]))
	if match == nil {
		return 0, false
	}
	return from + match[3], true
}

func (m mistake) explain(maxDepth int) *Error {
	if strings.HasPrefix(m.message, "exceeded max depth") {
		return TooDeep(m.at, maxDepth)
	}
	at, text := m.cause()
	return &Error{At: at, Text: "is not YAML: " + text, Unfinished: len(m.after) == 0}
}

// cause returns the place that has to be corrected, which is often before the place where the library gave up.
func (m mistake) cause() (Position, string) {
	if at, found := m.search(2, noBreakSpace); found {
		return at, "this is a no-break space (U+00A0), which often comes from a web page; replace it with a normal space"
	}
	const maxQuoteLines = 100
	if at, found := m.search(maxQuoteLines, openQuote); found && m.isAfterQuote() {
		return at, "this quote is not closed"
	}
	if _, ok := m.missingSpace(); ok {
		return m.at, "a space is missing before this comment, or after the last colon"
	}
	switch m.message {
	case "found unexpected end of stream", "found unexpected document indicator":
		return m.start, "this quote is not closed"
	case "did not find expected ',' or ']'":
		return m.start, fmt.Sprintf("this [ is not closed, or a comma or quotes are missing at line %d, column %d", m.at.Line, m.at.Column)
	case "did not find expected ',' or '}'":
		return m.start, fmt.Sprintf("this { is not closed, or a comma or quotes are missing at line %d, column %d", m.at.Line, m.at.Column)
	case "could not find expected ':'":
		return m.start, "a colon and a space are missing after this key, or its indentation is wrong"
	case "did not find expected key", "did not find expected '-' indicator":
		return m.at, fmt.Sprintf("this does not fit into the block that starts in line %d; check the indentation and the quotes", m.start.Line)
	case "mapping values are not allowed in this context":
		return m.at, "a key cannot end here; check the indentation and the colon of the line before, or put the text in quotes"
	case "found character that cannot start any token", "found a tab character that violates indentation":
		if bytes.HasPrefix(m.after, []byte("\t")) {
			return m.at, "this line is indented with a tab; use spaces"
		}
		return m.at, "text that starts with this character must be in quotes"
	}
	return m.at, fmt.Sprintf("%.200s", m.message)
}

var (
	noBreakSpace = regexp.MustCompile(`^[^#"']*?(\x{a0})`)
	openQuote    = regexp.MustCompile(`^[^#"]*(?:"[^"]*"[^#"]*)*(")[^"]*$`)
)

// isAfterQuote reports whether the library took the start of a quoted text for the end of an earlier one.
func (m mistake) isAfterQuote() bool {
	return bytes.Count(m.before[bytes.LastIndexByte(m.before, '\n')+1:], []byte(`"`))%2 == 1
}

// search looks at the line of the mistake and those before it, and returns where the pattern's group first matches.
func (m mistake) search(lines int, pattern *regexp.Regexp) (at Position, found bool) {
	const maxLineBytes = 1024
	rest, _, _ := bytes.Cut(m.after, []byte("\n"))
	text := m.before[:len(m.before)+len(rest)]
	for back := range lines {
		start := bytes.LastIndexByte(text, '\n') + 1
		line := text[start:]
		if len(line) > maxLineBytes {
			break
		}
		if match := pattern.FindSubmatchIndex(line); match != nil {
			return Position{m.at.Line - back, utf8.RuneCount(line[:match[2]]) + 1}, true
		}
		text = text[:max(start-1, 0)]
	}
	return at, false
}
