package accesslog

import (
	"strconv"
	"strings"
)

// A wrapper is something that a tool puts around the lines of a log.
type wrapper uint8

const (
	noWrapper wrapper = iota
	criWrapper
	kubectlWrapper
	timeWrapper
	composeWrapper
	sternWrapper
	namespaceWrapper // the third name of stern --all-namespaces
	syslogWrapper
	grepWrapper
	numberWrapper
	dockerWrapper
	jsonWrapper
	csvWrapper
)

var wrapperNames = [...]string{
	criWrapper: "CRI", kubectlWrapper: "a kubectl prefix", timeWrapper: "a timestamp prefix", composeWrapper: "Compose",
	sternWrapper: "stern", namespaceWrapper: "stern", syslogWrapper: "syslog", grepWrapper: "grep output", numberWrapper: "grep output",
	dockerWrapper: "Docker json-file", jsonWrapper: "JSON", csvWrapper: "CSV",
}

// mostWrappers bounds the wrappers around one line.
const mostWrappers = 8

// wrappers lists the wrappers around a text, outermost first.
type wrappers struct {
	kinds [mostWrappers]wrapper
	depth int
}

func (w wrappers) with(kind wrapper) wrappers {
	w.kinds[w.depth] = kind
	w.depth++
	return w
}

// A layer is what remains of a line after some wrappers have been removed.
type layer struct {
	text string
	wrappers
}

var (
	colorCode = lazyRegexp(`\x1b\[[\d;]*[mK]`)
	shortTime = lazyRegexp(`^\d\d-\d\d \d\d:\d\d:\d\d `) // stern --timestamps=short
	rfc5424   = lazyRegexp(`^(?:\d+ )?<\d+>1 (?:\S+ ){5}(?:- |(?:\[[^\s\]]+(?: [^\s=]+="(?:[^"\\]|\\.)*")*\])+ )?`)
	repeated  = lazyRegexp(`^message repeated (\d{1,6}) times: \[ ?(.*)\]$`)
)

// unwrap appends a text to layers, followed by what remains of the text after each prefix.
func (p *parser) unwrap(layers []layer, l layer) (_ []layer, why string) {
	for kind := noWrapper; ; l.wrappers = l.with(kind) {
		if len(l.text) > chunkBytes {
			return nil, tooLong
		}
		l.text = p.clean(l.text)
		if l.text == "" && (len(layers) == 0 || kind == criWrapper) {
			return nil, notALine
		}
		layers = append(layers, l)
		l.text, kind = p.cutPrefix(l.text, kind)
		if kind == noWrapper || l.depth == mostWrappers {
			return layers, ""
		}
		if kind == criWrapper {
			var complete bool
			l.text, complete = p.joinCRI(l.text)
			if !complete {
				return nil, notALine
			}
		}
	}
}

// clean removes colors and indentation, and expands rsyslog's summary of identical lines.
func (p *parser) clean(text string) string {
	if strings.Contains(text, "\x1b") {
		text = colorCode().ReplaceAllString(text, "")
	}
	if strings.HasPrefix(text, "message repeated ") {
		if m := repeated().FindStringSubmatch(text); m != nil {
			p.repeats, _ = strconv.ParseInt(m[1], 10, 64) // at most six digits
			p.repeats = max(p.repeats, 1)
			return m[2]
		}
	}
	if p.custom { // the pattern's first field may be empty
		return text
	}
	return strings.TrimLeft(text, " ")
}

// cutPrefix removes one prefix from a text. What looks like a prefix may be the first field of the
// log itself, so the parser also tries the text as it was.
func (p *parser) cutPrefix(text string, outer wrapper) (rest string, kind wrapper) {
	if text == "" || text[0] == '{' || text[0] == '#' || text[0] == '"' {
		return "", noWrapper
	}
	word, rest, _ := strings.Cut(text, " ")
	if stamp, _, found := strings.Cut(word, "\t"); found && isTimestamp(stamp) && strings.Contains(word, "\t{") {
		return text[strings.Index(word, "\t{")+1:], timeWrapper // Fluentd's time and tag
	}
	switch {
	case isTimestamp(word):
		if strings.HasPrefix(rest, "stdout ") || strings.HasPrefix(rest, "stderr ") {
			return rest, criWrapper
		}
		return rest, timeWrapper
	case len(word) == len("01-02") && word[2] == '-' && shortTime().MatchString(text):
		return text[len("01-02 15:04:05 "):], timeWrapper
	case len(word) > 2 && word[0] == '[' && !isDigit(word[1]) && word[len(word)-1] == ']' && !strings.Contains(word, ":"):
		return rest, kubectlWrapper
	case outer == sternWrapper && isName(word, false) && !followsALBType(rest):
		return rest, namespaceWrapper
	}
	if after, kind := p.cutGrep(text, word); kind != noWrapper && outer != numberWrapper {
		return after, kind
	}
	if after, ok := strings.CutPrefix(strings.TrimLeft(rest, " "), "| "); ok {
		return after, composeWrapper
	}
	if isName(word, true) {
		if container, after, _ := strings.Cut(rest, " "); isName(container, false) {
			return after, sternWrapper
		}
	}
	if after, ok := cutSyslog(text, rest); ok {
		after = strings.TrimLeft(after, " \ufeff")
		return strings.ReplaceAll(after, "#011", "\t"), syslogWrapper
	}
	return "", noWrapper
}

// followsALBType reports whether a text is an ALB line without its first word. That text would pass for
// the line of a Classic Load Balancer.
func followsALBType(text string) bool {
	stamp, balancer, _ := strings.Cut(text, " ")
	return isTimestamp(stamp) && strings.HasPrefix(balancer, "app/")
}

// isTimestamp reports whether a word has the shape of an RFC 3339 timestamp.
func isTimestamp(word string) bool {
	const seconds = len("2006-01-02T15:04:05")
	return len(word) >= seconds && word[4] == '-' && word[10] == 'T' && word[13] == ':' && strings.Trim(word[seconds:], "0123456789.:+-Z") == ""
}

// isName reports whether a word can be the name of a Kubernetes pod, container or namespace.
func isName(word string, dots bool) bool {
	for _, c := range []byte(word) {
		if (c < 'a' || c > 'z') && !isDigit(c) && c != '-' && (c != '.' || !dots) {
			return false
		}
	}
	return word != "" && word[0] >= 'a'
}

// cutSyslog removes the header of syslog or journalctl. afterWord is the text after its first word.
func cutSyslog(text, afterWord string) (rest string, ok bool) {
	if text[0] == '<' || strings.HasPrefix(afterWord, "<") {
		if header := rfc5424().FindString(text); header != "" {
			return text[len(header):], true
		}
	}
	if rest, ok := strings.CutPrefix(text, "MESSAGE="); ok {
		return rest, true
	}
	// The other headers differ in their times and hosts, but they all end in a tag such as "nginx[7]: ".
	const longestHeader = 256
	start, _, _ := strings.Cut(text[:min(len(text), longestHeader)], `"`)
	if end := strings.Index(start, ": "); end > 0 && text[end-1] != ':' && !strings.Contains(start[:end], "{") {
		return text[end+len(": "):], true
	}
	if text[0] == '<' { // HAProxy's "format short" has only the priority
		priority, rest, _ := strings.Cut(text[1:], ">")
		return rest, isDigits(priority)
	}
	return "", false
}

// cutGrep removes the file name of grep -H or the line number of grep -n. Neither must be confused with
// the start of an IPv6 address, or with a host that has a port.
func (p *parser) cutGrep(text, word string) (rest string, kind wrapper) {
	if rest, ok := strings.CutPrefix(text, "(standard input):"); ok {
		return rest, grepWrapper
	}
	name, after, found := strings.Cut(word, ":")
	if !found || name == "" || after == "" || len(after) <= len("65535") && isDigits(after) {
		return "", noWrapper
	}
	rest = text[len(name)+1:]
	if isDigits(name) {
		if p.state.numbered || !startsWithIPv6(word, name) {
			return rest, numberWrapper
		}
		return "", noWrapper
	}
	if strings.Trim(name, "0123456789abcdefABCDEF.") == "" || strings.ContainsAny(name, "[<,;|\t\"") {
		return "", noWrapper
	}
	if p.custom && !strings.ContainsAny(name, "./") && !strings.HasSuffix(name, "log") {
		return "", noWrapper // it may be a key such as user:alice
	}
	return rest, grepWrapper
}

// startsWithIPv6 reports whether the number at the start of a word is the first group of an address.
func startsWithIPv6(word, number string) bool {
	inUse := len(number) == 4 && number[0] == '2' || number == "0" || number == "64"
	if !inUse {
		return false
	}
	rest := strings.TrimLeft(word, "0123456789abcdefABCDEF:.")
	_, ok := parseAddress(word[:len(word)-len(rest)])
	return ok
}

// joinCRI removes the stream and the tag from a CRI line such as "stdout F text".
func (p *parser) joinCRI(text string) (line string, complete bool) {
	stream, text, _ := strings.Cut(text, " ")
	tag, text, _ := strings.Cut(text, " ")
	return p.join(stream == "stderr", text, !strings.HasPrefix(tag, "P"))
}

// join collects the pieces into which container runtimes split a long line.
func (p *parser) join(stderr bool, piece string, isLast bool) (line string, complete bool) {
	pending := &p.state.stdout
	if stderr {
		pending = &p.state.stderr
	}
	line = *pending
	if len(line) <= chunkBytes { // a longer line is skipped anyway
		line += piece
	}
	if !isLast {
		*pending = line
		return "", false
	}
	*pending = ""
	return line, true
}
