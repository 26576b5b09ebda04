package accesslog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// missingError is the error for a field that the user named and that the log lacks.
func (f *fields) missingError(role int, available []string) error {
	return fmt.Errorf("no line has the field %q; available fields: %s", f.asked[role], listNames(available))
}

func listNames(names []string) string {
	const most = 100
	slices.Sort(names)
	names = slices.Compact(names)
	return strings.Join(names[:min(len(names), most)], ", ")
}

// seenFields returns the names of the fields that the parser has come across.
func (p *parser) seenFields() []string {
	names := slices.Concat(p.json.root.fieldNames(), p.table.columns.names())
	if p.last.pattern != nil {
		names = append(names, p.last.pattern.fields.names()...)
	}
	return names
}

// explain returns the error for a log in which every line was skipped.
func explain(o *Options, unread []Trouble) error {
	if len(unread) == 0 {
		return errors.New("the log contains no requests")
	}
	t := slices.MaxFunc(unread, func(a, b Trouble) int { return cmp.Compare(a.weight(), b.weight()) })
	p, err := newParser(o)
	if err != nil {
		return err
	}
	p.state = t.state
	p.patterns = append(p.patterns, p.lacking...)
	p.parse(t.line, new(Request))
	if pattern := p.last.pattern; slices.Contains(p.lacking, pattern) {
		err := p.fields.missingError(p.fields.firstMissing(pattern.fields), pattern.fields.names())
		return fmt.Errorf("%w (if the lines have more fields than the format %s, give their pattern with --format)", err, pattern.name)
	}
	what, available := t.What, ""
	switch what {
	case noFormat:
		what = p.diagnose(t.line)
	case noTime:
		what += " (it needs a year, a day and seconds; name its field with --time, or describe it with --time-format)"
	case noTimeField:
		if m := nestedList().FindStringSubmatch(t.line); m != nil {
			what = fmt.Sprintf("seems to hold its entries in the array %q (extract them first, for example with jq -c)", m[1])
		}
	case noClient:
		what += " (name a field with --address or --client)"
	}
	if names := p.seenFields(); len(names) > 0 {
		available = "; available fields: " + listNames(names)
	}
	return fmt.Errorf("cannot parse any line; line %d %s: %q%s", t.Line, what, t.Example, available)
}

// weight ranks the reasons for skipping lines. An unknown format is the least helpful reason.
func (t Trouble) weight() int64 {
	if t.What == noFormat {
		return 0
	}
	return t.Count
}

var (
	nestedList = lazyRegexp(`"(events|entries|hits|[rR]ecords|results?|data|logs|items)":\s*\[\s*[{[]`)
	binaryData = lazyRegexp(`[\x00-\x08\x0e-\x1a]`)
	errorLog   = lazyRegexp(` \[(?:\w+:)?(?:emerg|alert|crit|error|warn|notice)\] `)
	haproxyTCP = lazyRegexp(`\] \S+ \S+/\S+ -?\d+/-?\d+/\+?\d+ `)
	w3cRow     = lazyRegexp(`^\d{4}-\d\d-\d\d\s\d\d:\d\d:\d\d\s[^"]*\s(?:GET|POST|HEAD)\s[^"]*$`)
)

// diagnose says what a line of an unknown format appears to be.
func (p *parser) diagnose(line string) string {
	const nameFields = "name them with --time, --address or --client, --method and --path"
	switch {
	case binaryData().MatchString(line):
		return "is binary data and not text"
	case p.options.Pattern != "":
		return "does not match --format, or has a timestamp that needs --time-format"
	case errorLog().MatchString(line):
		return "is from an error log and not from an access log"
	case haproxyTCP().MatchString(line):
		return `is from HAProxy's TCP log, which has no requests (use "option httplog")`
	case w3cRow().MatchString(line):
		return "looks like a W3C log without its #Fields line (add that line, or give a pattern with --format)"
	case isObject(line):
		return "is JSON with unknown fields (" + nameFields + "), or wraps a line that needs --format"
	case strings.HasPrefix(line, "{"):
		return "is not valid JSON"
	}
	for _, separator := range csvSeparators {
		cells := p.table.split(line, separator)
		if len(cells) > 2 && areNames(cells) {
			return "looks like a CSV header with unknown columns (" + nameFields + ")"
		}
		if len(cells) > 3 {
			return "looks like CSV without a header row (add a header, or give a pattern with --format)"
		}
	}
	return noFormat + " (for a custom format, give a pattern with --format)"
}
