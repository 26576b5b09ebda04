package route

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const maxPatternBytes = 1 << 10

// Pattern is a parsed route_pattern: "*" for every request, even one without a route;
// "[METHOD ]/path" as in http.ServeMux, but without a host, and optionally with {.format} at
// its end; or the name of a route that is not HTTP, like charge.create.
type Pattern struct {
	Kind     Kind
	Text     string // equal for equal patterns
	method   string // in capitals; empty: any method
	segments []segment
}

// Kind says which routes a [Pattern] matches.
type Kind uint8

const (
	AnyRoute     Kind = iota // every request
	PathPattern              // HTTP routes
	RouteName                // the route whose name is the Text
	NeverMatches             // matches nothing: a foreign pattern in a file that conflicts with another one
	Dropped                  // its rule is left out
)

// segment is one piece of a path pattern.
type segment struct {
	kind    segmentKind
	literal string // percent-decoded; "/" for {$}, as ServeMux has it
}

type segmentKind uint8

const (
	literalSegment segmentKind = iota
	wildSegment                // {name}
	subtreeSegment             // {name...}, or a slash at the end
	formatSegment              // literal{.format}
)

// pathEnd is the segment after a slash that ends a path.
const pathEnd = "/"

// Syntax tells in an error message how to write a pattern.
const Syntax = "write METHOD /path, /path, *, or a plain name for routes that are not HTTP"

// PatternSet checks the patterns of one tier against each other. An http.ServeMux finds the
// conflicts, so that its rules of precedence hold.
type PatternSet struct {
	mux   *http.ServeMux
	where map[string]string // for each pattern, its first place in the file

	paths      []Pattern // all path patterns
	withFormat []Pattern // those with a format suffix, which mux does not have
}

// NewPatternSet returns a set without patterns.
func NewPatternSet() *PatternSet {
	return &PatternSet{mux: http.NewServeMux(), where: map[string]string{}}
}

// Add parses a pattern and returns what is wrong with it, or "". Several rules may have
// the same pattern. The argument where names the pattern's place, for the problems of later patterns.
func (ps *PatternSet) Add(text, where string) (p Pattern, problem string) {
	switch {
	case text == "*":
		return Pattern{Kind: AnyRoute, Text: text}, ""
	case len(text) > maxPatternBytes:
		return p, fmt.Sprintf("is %d bytes long; at most %d are allowed", len(text), maxPatternBytes)
	case strings.ContainsFunc(text, unicode.IsControl):
		return p, "has a control character; " + Syntax
	case !strings.ContainsAny(text, "/{} "):
		return Pattern{Kind: RouteName, Text: text}, ""
	}
	p = splitPattern(text)
	if len(p.segments) == 0 {
		return p, fmt.Sprintf("%q has no path that starts with a slash; %s", text, Syntax)
	}
	if _, again := ps.where[text]; !again {
		problem = ps.register(p, where)
	}
	return p, problem
}

// splitPattern splits the pattern into method and segments. There are no segments if the
// path is missing or has a host. The ServeMux checks the rest of the syntax.
func splitPattern(text string) Pattern {
	method, rest := "", text
	if i := strings.IndexByte(text, ' '); i >= 0 {
		method, rest = text[:i], strings.TrimLeft(text[i:], " ")
	}
	p := Pattern{Kind: PathPattern, Text: text, method: strings.ToUpper(method)}
	if !strings.HasPrefix(rest, "/") {
		return p
	}
	for s := range strings.SplitSeq(rest[1:], "/") {
		p.segments = append(p.segments, parseSegment(s))
	}
	return p
}

// Warning explains why a valid pattern, such as "GET|PURGE /x", does not match the requests that it is meant for.
// It returns "" for other patterns. Released versions accept these mistakes everywhere, so they cannot be refused.
func Warning(pattern string) (warning string) {
	switch {
	case strings.Contains(splitPattern(pattern).method, "|"): // a bar is valid in the name of a method
		warning = fmt.Sprintf("%.200q matches no request; a pattern can have one method, or none to match all methods", pattern)
	case strings.HasSuffix(pattern, railsFormatSuffix):
		warning = railsFormatWarning(pattern)
	}
	if warning != "" && Translate(pattern) != nil { // a translation has its own warning
		return ""
	}
	return warning
}

// maxWarnings keeps a pasted table of routes from flooding the log.
const maxWarnings = 10

// Warnings returns the [Warning] about each pattern that has one, sorted and without duplicates. After the first
// ten warnings, it only counts the rest.
func Warnings(patterns []string) (warnings []string) {
	for _, pattern := range patterns {
		if warning := Warning(pattern); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	slices.Sort(warnings)
	warnings = slices.Compact(warnings)
	if more := len(warnings) - maxWarnings; more > 0 {
		return append(warnings[:maxWarnings], fmt.Sprintf("more warnings about route patterns are not shown: %d", more))
	}
	return warnings
}

// ToLower returns the pattern for paths that are lower-cased too.
func (p Pattern) ToLower() Pattern {
	if p.Kind == PathPattern {
		p.Text, p.segments = strings.ToLower(p.Text), slices.Clone(p.segments)
		for i := range p.segments {
			p.segments[i].literal = strings.ToLower(p.segments[i].literal)
		}
	}
	return p
}

func parseSegment(s string) segment {
	switch {
	case s == "":
		return segment{kind: subtreeSegment}
	case s == "{$}":
		return segment{literal: pathEnd}
	case s[0] != '{' && HasFormatSuffix(s):
		return segment{kind: formatSegment, literal: unescape(strings.TrimSuffix(s, formatSuffix))}
	case s[0] != '{':
		return segment{literal: unescape(s)}
	case strings.HasSuffix(s, "...}"):
		return segment{kind: subtreeSegment}
	}
	return segment{kind: wildSegment}
}

// register checks a path pattern, by itself and against the others, and adds it if it is valid.
func (ps *PatternSet) register(p Pattern, where string) (problem string) {
	problem = p.formatProblem()
	if problem != "" {
		return problem
	}
	problem = ps.formatConflict(p)
	if problem != "" {
		return problem
	}
	problem = ps.addToMux(p.Text)
	if problem != "" {
		return problem
	}
	ps.where[p.Text] = where
	ps.paths = append(ps.paths, p)
	if HasFormatSuffix(p.Text) {
		ps.withFormat = append(ps.withFormat, p)
	}
	return ""
}

// addToMux has the ServeMux check the pattern. If the pattern has a format suffix, only its syntax is checked.
func (ps *PatternSet) addToMux(text string) (problem string) {
	path := text[strings.IndexByte(text, '/'):]
	if clean := cleanPath(path); clean != path {
		return fmt.Sprintf("%q matches no request, because paths are normalized first; write %s", text, clean)
	}
	mux := ps.mux
	if HasFormatSuffix(text) {
		mux = http.NewServeMux()
	}
	message := handle(mux, strings.TrimSuffix(text, formatSuffix))
	if message == "" {
		return ""
	}
	if other, why, ok := parseConflict(message); ok {
		return fmt.Sprintf("conflicts with the pattern %s: %s", ps.where[other], why)
	}
	_, why, _ := strings.Cut(message, ": ") // parsing "…": why
	return fmt.Sprintf("%q is not a valid pattern: %s; %s", text, why, Syntax)
}

// handle registers the pattern. ServeMux refuses one by a panic, whose message it
// returns, or "".
func handle(mux *http.ServeMux, text string) (message string) {
	defer func() {
		if refused := recover(); refused != nil {
			message = fmt.Sprint(refused)
		}
	}()
	mux.Handle(text, http.NotFoundHandler())
	return ""
}

// parseConflict finds the other pattern and the explanation in ServeMux's message.
func parseConflict(message string) (other, why string, ok bool) {
	_, rest, ok := strings.Cut(message, "conflicts with pattern ")
	if !ok {
		return "", "", false
	}
	quoted, err := strconv.QuotedPrefix(rest)
	if err != nil {
		return "", "", false
	}
	other, err = strconv.Unquote(quoted)
	_, why, ok = strings.Cut(rest, ":\n")
	return other, strings.ReplaceAll(why, "\n", " "), ok && err == nil
}

// SelectsPaths reports whether a pattern matches some HTTP requests, but not all.
func SelectsPaths(pattern string) bool { return pattern != "/" && strings.Contains(pattern, "/") }
