package accesslog

import (
	"strconv"
	"strings"
)

// mostRetries bounds how often a field of one line is extended to a later separator.
const mostRetries = 32

// matcher matches one line against a pattern.
type matcher struct {
	values  values // set only if the line matches
	clock   *clock
	retries int
	more    string // what follows the last field
}

func (m *matcher) match(p *pattern, line string) bool {
	rest, ok := strings.CutPrefix(line, p.prefix)
	m.retries = mostRetries
	return ok && m.matchParts(p.parts, rest) && (!p.exact || m.more == "")
}

// matchParts ends a field at the first separator after which the rest of the line matches. Not all
// servers escape the quotes in a request or a user agent.
func (m *matcher) matchParts(parts []part, text string) bool {
	if len(parts) == 0 {
		m.more = text
		return text == "" || text[0] == ' ' || text[0] == '\t'
	}
	p := &parts[0]
	if p.shape == skippedWord {
		space := strings.IndexByte(text, ' ')
		return space >= 0 && m.matchParts(parts[1:], text[space+1:])
	}
	if p.shape == captureBlock && !strings.HasPrefix(text, "{") && !strings.HasPrefix(text, `"{`) { // +Q adds quotes
		rest, ok := strings.CutPrefix(strings.TrimPrefix(text, " "), strings.TrimPrefix(p.end, " ")) // HAProxy omits the space too
		return ok && m.matchParts(parts[1:], rest)
	}
	for from := 0; m.retries >= 0 && from <= len(text); m.retries-- {
		at := p.findEnd(text, from)
		if at < 0 || p.shape != anyText && !p.allows(text[:at]) {
			return false
		}
		value, rest := text[:at], text[at+len(p.end):]
		if p.beforePath {
			rest = text[at:]
		}
		if (p.shape < bareTime && !p.isList || m.isComplete(p, value, text[at:])) && m.matchParts(parts[1:], rest) {
			if len(p.uses) > 0 {
				m.values.set(p.field, unescape(value))
			}
			if p.captures != nil {
				m.setCaptures(p.captures, value)
			}
			return true
		}
		from = at + 1
	}
	return false
}

// findEnd returns the next index at which the field may end, or -1.
func (p *part) findEnd(text string, from int) int {
	if p.end == "" {
		if at := strings.IndexByte(text[from:], ' '); at >= 0 && (p.shape == oneWord || p.shape == number || p.shape == statusCode) {
			return from + at
		}
		return len(text)
	}
	for {
		at := strings.IndexByte(text[from:], p.end[0])
		if at < 0 {
			return -1
		}
		at += from
		if strings.HasPrefix(text[at:], p.end) && (p.end[0] != '"' || !endsInEscape(text[:at])) {
			return at
		}
		from = at + 1
	}
}

func endsInEscape(text string) bool {
	escaped := false
	for i := len(text) - 1; i >= 0 && text[i] == '\\'; i-- {
		escaped = !escaped
	}
	return escaped
}

// allows reports whether the field can begin with this text.
func (p *part) allows(text string) bool {
	switch p.shape {
	case oneWord:
		return strings.IndexByte(text, ' ') < 0 || p.isList && strings.Count(text, " ") == strings.Count(text, ", ")
	case number:
		return isDigits(text) || strings.Trim(text, "0123456789.+-") == ""
	case statusCode:
		return len(text) <= 3 && isDigits(text) || text == "-" || text == "-1"
	case userName: // it may have spaces, but must not swallow the address of a line with a prefix
		return text == "-" || !strings.HasPrefix(text, "- ") && !strings.Contains(text, " - ")
	}
	return true
}

// restOfTime matches what can follow a timestamp that already looks complete.
var restOfTime = lazyRegexp(`^ (?:[+-]\d\d:?\d\d|[AP]M|UTC|GMT|[CEMP][SD]T|[CEW]ES?T|[BIJK]ST|A[CEW][SD]T)\b`)

// isComplete reports whether the field can end between value and rest.
func (m *matcher) isComplete(p *part, value, rest string) bool {
	switch p.shape {
	case bareTime:
		if len(rest) > 1 && !isDigit(rest[1]) && restOfTime().MatchString(rest) {
			return false
		}
		if p.end == " " && strings.Count(value, " ") < strings.Count(p.timeFormat, " ") {
			return false
		}
		_, ok := m.clock.parse(value, p.timeFormat, m.clock.zone)
		return ok || strings.Contains(value, ":") && dayOrMonthFirst().MatchString(value) // the date is reported later
	case bareRequest:
		return value == "-" || strings.Contains(value, " ") && !strings.HasPrefix(rest, " HTTP/")
	case captureBlock:
		return strings.HasSuffix(strings.TrimSuffix(value, `"`), "}")
	}
	// nginx separates the entries of a list with ", " or " : ".
	continues := strings.HasSuffix(value, ",") || strings.HasSuffix(value, " :") || strings.HasPrefix(rest, " : ") && p.end == " "
	return !continues || !strings.HasPrefix(rest, " ")
}

func (m *matcher) setCaptures(fields fieldList, block string) {
	rest := strings.Trim(block, `"{}`)
	for _, f := range fields {
		var text string
		text, rest, _ = strings.Cut(rest, "|")
		known := m.values[roleForwarded]
		m.values.set(f, text)
		if strings.Trim(text, "0123456789abcdef.:, ") != "" { // the log does not say which header it is
			m.values[roleForwarded] = known
		}
	}
}

// unescape undoes \" and \xC3, as nginx and Apache write them.
func unescape(text string) string {
	if strings.IndexByte(text, '\\') < 0 {
		return text
	}
	var b []byte
	for text != "" {
		c, multibyte, rest, err := strconv.UnquoteChar(text, '"')
		switch {
		case strings.HasPrefix(text, `\/`): // from JSON
			b, rest = append(b, '/'), text[2:]
		case err != nil || text[0] != '\\':
			b, rest = append(b, text[0]), text[1:]
		case multibyte:
			b = append(b, string(c)...)
		default:
			b = append(b, byte(c))
		}
		text = rest
	}
	return string(b)
}
