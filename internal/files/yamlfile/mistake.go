package yamlfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// mistake is an error of the library, with the text around it.
type mistake struct {
	message       string
	before, after []byte   // the text on either side of the place where the library gave up
	at            Position // that place
	start         Position // of the quote, bracket or key that it was reading
	unfinished    bool     // the place is the end of the text
	tokenOffset   int      // of the token that it could not read; 0 if it could read the token
}

// Messages of the library.
const (
	openQuote    = "found unexpected end of stream"
	openBrace    = "did not find expected ',' or '}'"
	strayColon   = "mapping values are not allowed in this context"
	missingValue = "did not find expected node content"
	badEscape    = "found invalid Unicode character escape code"
	otherVersion = "found incompatible YAML document"
)

// findMistake returns the first mistake in a text for which the library has returned err.
func (p parser) findMistake(text []byte, linesBefore int, err error) mistake {
	m := newMistake(text, linesBefore, err)
	if _, ok := m.repair(text); ok {
		return m
	}
	mistakeIn := func(other []byte) mistake {
		_, err := p.parse(other)
		return newMistake(text, linesBefore, err)
	}
	if m.message == missingValue && m.unfinished { // the library names the open bracket only after a value
		return mistakeIn(slices.Concat(text, []byte("\n x")))
	}
	if m.tokenOffset > 0 { // the library reads tokens ahead, so there may be a mistake among those before
		earlier := mistakeIn(text[:m.tokenOffset])
		isBeforeCut := len(earlier.before) < m.tokenOffset
		if earlier.message != "" && (isBeforeCut || m.message == strayColon) {
			m = earlier
		}
	}
	// A quote that is not closed ends at the next one, and the library fails on the text after that.
	earlier := mistakeIn(m.before[:bytes.LastIndexByte(m.before, '\n')+1])
	if earlier.message == openQuote && m.message != openQuote {
		return earlier
	}
	return m
}

func newMistake(text []byte, linesBefore int, err error) mistake {
	cause, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return mistake{}
	}
	offset := offsetOf(text, cause.Mark)
	if cause.Stage == yaml.ReaderStage { // it counts bytes, and no lines
		offset = min(cause.Mark.Index, len(text))
		cause.Mark.Line = bytes.Count(text[:offset], []byte("\n")) + 1
	}
	m := mistake{
		message: cause.Message, before: text[:offset], after: text[offset:], unfinished: offset == len(text),
		at:    Position{linesBefore + cause.Mark.Line, max(cause.Mark.Column, 1)},
		start: Position{linesBefore + cause.ContextMark.Line, cause.ContextMark.Column},
	}
	if cause.Stage == yaml.ScannerStage {
		m.tokenOffset = cmp.Or(offsetOf(text, cause.ContextMark), offset)
	}
	return m
}

// offsetOf converts the index of a mark, which counts characters.
func offsetOf(text []byte, mark yaml.Mark) (offset int) {
	for range mark.Index {
		_, size := utf8.DecodeRune(text[offset:])
		offset += size
	}
	return offset
}

// repair returns a corrected copy of the text, if the mistake has only one possible meaning.
func (m mistake) repair(text []byte) (repaired []byte, ok bool) {
	if offset, ok := m.missingSpace(); ok {
		return slices.Concat(text[:offset], []byte(" "), text[offset:]), true
	}
	if m.message == otherVersion && version12.Match(m.after) {
		lastDigit := len(m.before) + len(version12.Find(m.after)) - 1
		return slices.Concat(text[:lastDigit], []byte("1"), text[lastDigit+1:]), true
	}
	if m.message != badEscape || !bytes.HasSuffix(m.before, []byte(`\u`)) {
		return nil, false
	}
	pair := surrogatePair.Find(m.after)
	if pair == nil {
		return nil, false
	}
	high, _ := strconv.ParseUint(string(pair[:4]), 16, 16)
	low, _ := strconv.ParseUint(string(pair[6:]), 16, 16)
	escape := fmt.Appendf(nil, "U%08X", utf16.DecodeRune(rune(high), rune(low)))
	return slices.Concat(m.before[:len(m.before)-1], escape, m.after[len(pair):]), true
}

// version12 matches the directive of YAML 1.2. The library reads both versions alike, but accepts only the directive of 1.1.
var version12 = regexp.MustCompile(`^%YAML[ \t]+1\.2\b`)

// surrogatePair matches JSON's escape of a character above U+FFFF, such as \ud83d\ude00, after its first \u.
var surrogatePair = regexp.MustCompile(`^[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}`)

// tightKey matches a key without a space after its colon, up to a bracket that starts its value or is in its quotes.
var tightKey = regexp.MustCompile(`(?:^|[{,])\s*([\w.-]+:)(?:|"[^"]*|'[^']*)[][{}]$`)

// missingSpace returns the offset at which a space would correct the mistake, as in {by:[ip]} or "a"# comment.
// Such text has only one possible meaning, and other readers of YAML accept it.
func (m mistake) missingSpace() (offset int, ok bool) {
	if m.message == "found a comment without preceding whitespace" {
		return len(m.before), true
	}
	if m.message != openBrace || m.unfinished {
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
	return &Error{At: at, Text: "is not YAML: " + text, Unfinished: m.unfinished}
}

// cause returns the place that has to be corrected, which is often before the place where the library gave up.
func (m mistake) cause() (Position, string) {
	if at, text := m.findForeignText(); text != "" {
		return at, text
	}
	if _, ok := m.missingSpace(); ok {
		return m.at, "a space is missing before this comment, or after the last colon"
	}
	switch m.message {
	case openQuote, "found unexpected document indicator":
		return m.start, "this quote is not closed"
	case "did not find expected ',' or ']'":
		return m.start, fmt.Sprintf("this [ is not closed, or a comma or quotes are missing at line %d, column %d", m.at.Line, m.at.Column)
	case openBrace:
		return m.start, fmt.Sprintf("this { is not closed, or a comma or quotes are missing at line %d, column %d", m.at.Line, m.at.Column)
	case "could not find expected ':'":
		return m.start, "a colon and a space are missing after this key, or its indentation is wrong"
	case "did not find expected key", "did not find expected '-' indicator", "did not find expected <document start>":
		return m.at, "this does not continue the text before it; check the indentation of the block, and its quotes and brackets"
	case strayColon:
		return m.at, "a key cannot end here; check the indentation and the colon of the line before, or put the text in quotes"
	case otherVersion:
		return m.at, "the version must be 1.1 or 1.2"
	case "did not find expected comment or line break":
		return m.at, "the text after | or > must start on the next line"
	case "found character that cannot start any token", "found a tab character that violates indentation":
		if bytes.HasPrefix(m.after, []byte("\t")) {
			return m.at, "this line is indented with a tab; use spaces"
		}
		return m.at, "text that starts with this character must be in quotes"
	}
	return m.at, fmt.Sprintf("%.200s", m.message)
}

// findForeignText looks at the line of the mistake and the line before it, for what only seems to be a space or a comment.
func (m mistake) findForeignText() (at Position, problem string) {
	rest, _, _ := bytes.Cut(m.after, []byte("\n"))
	text := m.before[:len(m.before)+len(rest)]
	for back := range 2 {
		start := bytes.LastIndexByte(text, '\n') + 1
		at.Line = m.at.Line - back
		before, _, found := bytes.Cut(text[start:], []byte("\u00a0"))
		if found && !bytes.Contains(before, []byte("#")) {
			at.Column = utf8.RuneCount(before) + 1
			return at, "this is a no-break space (U+00A0), which often comes from a web page; replace it with a normal space"
		}
		before, _, found = bytes.Cut(text[start:], []byte("//"))
		if found && len(bytes.TrimSpace(before)) == 0 {
			at.Column = len(before) + 1
			return at, "a comment starts with #, not with //"
		}
		text = text[:max(start-1, 0)]
	}
	return at, ""
}
