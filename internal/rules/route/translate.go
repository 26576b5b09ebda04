package route

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Translation says what a route_pattern means that was written for a framework or another
// gateway. Untranslated it would match no request, or not those that its author means.
type Translation struct {
	Problem string // what is wrong, to follow the pattern in a message
	Pattern string // the pattern in our syntax
	Exact   bool   // nodes apply Pattern in place of the original

	advice string // what to write, if Pattern is not what the author means
}

// Advice returns what the author should write instead.
func (f *Translation) Advice() string { return cmp.Or(f.advice, f.Pattern) }

// noTranslation is the advice if we cannot tell which pattern the author means.
const noTranslation = "a pattern for each path, with {id} for any one segment or a final / for every path below"

const foreignSyntax = "is not valid pattern syntax in ringlimit"

var methods = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE", "CONNECT"}

func isMethod(s string) bool { return slices.Contains(methods, strings.ToUpper(s)) }

// isAnyMethod reports whether the word means all methods, which patterns here leave out.
func isAnyMethod(s string) bool {
	return s == "*" || strings.EqualFold(s, "ANY") || strings.EqualFold(s, "ALL")
}

// Translate translates a pattern from the syntax of a framework or another gateway. It
// returns nil for a pattern in our syntax, and for one that no known syntax explains.
//
// Nodes apply exact translations, so a release must not add or change any. The new pattern could
// conflict with another rule of an existing file, and one of the two rules would be dropped.
func Translate(text string) *Translation {
	trimmed := withoutVersion(strings.TrimSpace(text))
	if !strings.Contains(trimmed, "/") {
		return translateName(text, trimmed)
	}
	before, path := splitForeign(trimmed)
	f, apart := &Translation{Problem: foreignSyntax, Exact: true}, strings.HasSuffix(before, " ")
	before, path, open := unanchor(before, path)
	method, ok := f.method(before, apart)
	if !ok {
		return spaceBehind(text)
	}
	path = f.path(path)
	if open && !strings.HasSuffix(path, "/") && !strings.HasSuffix(path, formatSuffix) {
		path += "/"
	}
	f.Pattern = strings.TrimSpace(method + " " + path)
	if text == strings.TrimRight(text, " ") && strings.Join(strings.Fields(text), " ") == f.Pattern {
		return nil
	}
	switch {
	case strings.ContainsAny(path, "( "): // the path may still contain foreign syntax, as in /(api)/.*
		f.advice = noTranslation
	case f.advice == "" && strings.HasSuffix(path, "/") && exactWithSlash.MatchString(trimmed):
		f.advice = f.Pattern + "{$}" // a final slash would also match every path below
	}
	return f
}

// exactWithSlash matches a pattern for a single path that ends in a slash, such as ^/users/$
// or "location = /".
var exactWithSlash = regexp.MustCompile(`(?:/\$|\^/\?\$|^(?i:(?:location *)?=|exact|path) *(?:/\S*)?/)[ {]*$`)

// translateName checks a pattern without a path. It may be the name of a route that is not HTTP,
// but some names are probably mistakes.
func translateName(text, name string) *Translation {
	words := strings.FieldsFunc(name, func(c rune) bool { return strings.ContainsRune(" ,|", c) })
	switch {
	case len(words) > 0 && !slices.ContainsFunc(words, func(w string) bool { return !isMethod(w) }):
		return &Translation{Problem: "is a method without a path", Pattern: strings.ToUpper(words[0]) + " /"}
	case everything.MatchString(name):
		return &Translation{Problem: foreignSyntax, Pattern: "*", Exact: true}
	case name != "*" && (strings.Contains(name, "*") || isAnyMethod(name)):
		return &Translation{Problem: "is the name of one route, and names have no wildcards", Pattern: "the whole name, or * for every request"}
	}
	return spaceBehind(text)
}

func spaceBehind(text string) *Translation {
	if right := strings.TrimRight(text, " "); right != text && right != "" {
		return &Translation{Problem: "has a space at its end", Pattern: right, Exact: true}
	}
	return nil
}

var everything = regexp.MustCompile(`^\^?(\*\*|\(?\.[*+]\)?)\$?$`)

// splitForeign splits a pattern where its path begins, and drops a host.
func splitForeign(text string) (before, path string) {
	if i := strings.Index(text, "://"); i >= 0 {
		if from := strings.LastIndexByte(text[:i], ' ') + 1; originForm(text[from:]) != text[from:] {
			return text[:from], originForm(text[from:])
		}
	}
	i := strings.IndexByte(text, '/')
	return text[:i], text[i:]
}

// matchers are words by which nginx, HAProxy and Kubernetes say how to compare a path: true if
// its beginning is enough.
var matchers = map[string]bool{"location": true, "path_beg": true, "prefix": true, "pathprefix": true, "path": false, "exact": false}

// allBelow matches the ends of regular expressions that also match everything below a path,
// such as those of a Kubernetes Ingress.
var allBelow = regexp.MustCompile(`(?:/?\(/\|\$\)|/?\(\$\|/\))(?:\(?\.\*\)?)?$|\(/\.\*\)\??$|([^/])\(\.\*\)$`)

// anyEnding matches a literal last segment that is followed by .* or .+, as in /api.*. It does not
// match /login\..*, which requires a dot and therefore means a format suffix.
var anyEnding = regexp.MustCompile(`(/(?:[\w.~-]|\\\.)*[\w~-])\.[*+]\??$`)

// unanchor removes the anchors of a regular expression, and the modifiers of an nginx location.
// open means that the pattern matches every path that begins like this one.
func unanchor(before, path string) (_, _ string, open bool) {
	before = strings.TrimRight(before, " ")
	if b, ok := strings.CutSuffix(before, "^"); ok {
		before, open = strings.TrimRight(b, " "), true
	}
	exact := false
	for _, modifier := range []string{"^~", "~*", "~", "="} {
		if b, ok := strings.CutSuffix(before, modifier); ok {
			before, exact = strings.TrimRight(b, " "), modifier == "="
			open = !exact
			break
		}
	}
	if begins, ok := matchers[strings.ToLower(before)]; ok {
		before, path, open = "", strings.TrimRight(path, " {"), begins && !exact
	}
	path, closed := strings.CutSuffix(path, "$")
	open = open && !closed
	if p, ok := strings.CutSuffix(path, "/?"); ok && p != "" { // with or without a slash
		path = p
	}
	if strings.Contains(path, "(") && allBelow.MatchString(path) { // the expression is slow
		path, open = cmp.Or(allBelow.ReplaceAllString(path, "$1"), "/"), true
	}
	if open || closed {
		path = anyEnding.ReplaceAllString(path, "${1}*") // ^/api.* means the same as /api*
	}
	return strings.TrimSpace(before), path, open
}

// method parses what stands before the path. apart means that there is a space in between. ok is
// false if it cannot be a method.
func (f *Translation) method(before string, apart bool) (method string, ok bool) {
	words := strings.FieldsFunc(before, func(c rune) bool { return strings.ContainsRune(" ,|[]:", c) })
	switch {
	case len(words) == 0:
		return "", before == ""
	case len(words) == 1 && isAnyMethod(words[0]):
		return "", true
	case len(words) == 1 && !isMethod(words[0]):
		return words[0], apart // for example a method of WebDAV
	case slices.ContainsFunc(words, func(w string) bool { return !isMethod(w) }):
		return "", false
	case len(words) > 1:
		f.Problem, f.Exact = "has several methods; a rule can have one method, or none to match all methods", false
	}
	return strings.ToUpper(words[0]), true
}

// path translates a path segment by segment.
func (f *Translation) path(path string) string {
	path = f.cutQuery(path)
	var segments, names []string
	for rest, more := path[1:], true; more; {
		segment := rest
		if i := indexOutside(rest, "/"); i >= 0 {
			segment, rest = rest[:i], rest[i+1:]
		} else {
			more = false
		}
		segments = append(segments, f.segment(segment, !more, &names))
	}
	return "/" + strings.Join(segments, "/")
}

// cutQuery removes the query or fragment from a path. In a regular expression, a question mark has
// other meanings, and then the text before it is not the path that the author means.
func (f *Translation) cutQuery(path string) string {
	i := indexOutside(path, "?#")
	if i < 0 {
		return path
	}
	path, query := path[:i], path[i+1:]
	if query == "" {
		return path
	}
	if !strings.Contains(query, "=") { // an optional character, as in /colou?r
		f.Problem, f.Exact = "has a query or an optional character, which patterns do not support", false
		f.advice = noTranslation
	}
	if strings.HasSuffix(path, "*") || strings.HasSuffix(path, "+") { // a lazy wildcard, as in /.*?id=1
		f.advice = noTranslation
	}
	return path
}

// indexOutside returns the index of the first of some characters that is not in brackets.
func indexOutside(s, chars string) int {
	depth := 0
	for i, c := range s {
		switch {
		case strings.ContainsRune("([{<", c):
			depth++
		case strings.ContainsRune(")]}>", c):
			depth = max(depth-1, 0)
		case depth == 0 && strings.ContainsRune(chars, c):
			return i
		}
	}
	return -1
}

// segmentSyntax has a character of every segment that one of the expressions below matches.
const segmentSyntax = `{[(<:*+?#|\`

// How segments look in other syntaxes. The groups are the names of wildcards.
var (
	ownSegment  = regexp.MustCompile(`^(\{\w+(\.\.\.)?\}|\{\$\})$`)
	anyRest     = regexp.MustCompile(`^(\*\w*|\*\*|\(?\.[*+]\)?|:\w+[*+]|<path:\w+>|\{\*+\w+\}|\{\w+[+*]\}|\{\w+=\*\*\}|\{\w+:(?:\.[*+]|path)\}|\[\[?\.\.\.\w+\]\]?)$`)
	anySegment  = regexp.MustCompile(`^(?:\*|\(?\[\^/\][*+]\)?|:(\w+)\??|<(\w+)>|<string:(\w+)>|\{([\w.-]+)(?:\?|=\*|:\[\^/\]\+)?\}|\[(\w+)\])$`)
	someSegment = regexp.MustCompile(`^(?:\(?(?:\\[dw]|\[[^\]]+\])(?:[*+]|\{[\d,]+\})\)?|:(\w+)\(.+\)|<\w+(?:\(.*\))?:(\w+)>|\{(\w+):.+\}|\(\?P?<(\w+)>.+\))$`)
	anySuffix   = regexp.MustCompile(`^([\w~-]+)\.\.?\*$`) // login.*, or the regular expression login\..*
	unclear     = regexp.MustCompile(`\[.+\]|\*|\\|\.\+|\[\^|\||[?#]|^:|^<.*>$`)
)

// segment translates one segment. names has the names of the wildcards so far.
func (f *Translation) segment(s string, last bool, names *[]string) string {
	s = strings.ReplaceAll(s, `\.`, ".")
	switch {
	case !strings.ContainsAny(s, segmentSyntax):
		return s
	case ownSegment.MatchString(s):
		*names = append(*names, strings.Trim(s, "{.}"))
		return s
	case anyRest.MatchString(s) && last:
		return "" // a slash at the end matches everything below
	case anySegment.MatchString(s):
		return wildcard(anySegment.FindStringSubmatch(s), names)
	case someSegment.MatchString(s):
		f.Problem, f.Exact = "matches specific characters, which patterns do not support", false
		return wildcard(someSegment.FindStringSubmatch(s), names)
	case last && anySuffix.MatchString(s):
		f.Problem = "ends in a wildcard that patterns do not support (a final / matches every path below, and {.format} matches any suffix)"
		f.Exact = false
		return anySuffix.FindStringSubmatch(s)[1] + formatSuffix
	case last && strings.Trim(s, "*") != "" && !unclear.MatchString(strings.TrimRight(s, "*")) && strings.HasSuffix(s, "*"):
		f.Problem, f.Exact = "has a wildcard inside a segment, which patterns do not support", false
		if strings.HasSuffix(s, ".*") { // in v1.0.*, the dot is not the end of a prefix
			f.advice = noTranslation
		}
		return strings.TrimRight(s, "*") + "/"
	case unclear.MatchString(s):
		f.Problem, f.Exact = "has a kind of wildcard that patterns do not support", false
		f.advice = noTranslation // replacing *.php or (login|signup) with {id} would match every page
		return wildcard(nil, names)
	}
	return s
}

// wildcard returns {name}. It takes the first name found, changes it if it is not a valid one, and
// makes it unique among names.
func wildcard(found []string, names *[]string) string {
	name := "id"
	for _, n := range found[min(len(found), 1):] {
		if n != "" {
			name = notInNames.ReplaceAllString(n, "_")
			break
		}
	}
	if name[0] <= '9' {
		name = "id" + name
	}
	for slices.Contains(*names, name) {
		name += "_"
	}
	*names = append(*names, name)
	return "{" + name + "}"
}

var notInNames = regexp.MustCompile(`\W`)
