package accesslog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// parser reads lines. One goroutine at a time may use it.
type parser struct {
	options  *Options
	fields   *fields
	custom   bool       // the user has given a pattern
	patterns []*pattern // the patterns that have all the fields that the user named
	lacking  []*pattern // the other patterns
	json     jsonReader
	table    table
	clock    clock

	state state
	last  shortcut

	// What is known about the current line:
	values     values
	format     format
	logged     int64 // its timestamp
	repeats    int64 // how many requests it stands for
	doubts     []string
	more       string // what follows the last field of its pattern
	droppedRow string // an unfinished CSV row that came before it
}

// state is what the parser has to know about earlier lines of the file.
type state struct {
	header         header
	row            string // the start of a CSV row with a line break in a cell
	stdout, stderr string // the starts of lines that a container runtime has split
	docker         bool   // complete lines in JSON end in a newline
	numbered       bool   // the lines have the numbers of grep -n
	fromIIS        bool   // a #Software line names IIS
}

// shortcut remembers the latest match of a pattern. The next line probably matches in the same way.
type shortcut struct {
	pattern   *pattern
	innermost wrappers // the wrappers that the line seemed to have
	depth     int      // how many of them were real
	hasMore   bool
	uses      int
}

// format describes how a line was read.
type format struct {
	name   string
	server server
	wrappers
}

// String returns a text such as "Caddy JSON inside CRI".
func (f format) String() string {
	names := []string{f.name}
	if f.server != "" && listed(f.name, "JSON CSV W3C") {
		names[0] = string(f.server) + " " + f.name
	}
	for _, kind := range slices.Backward(f.kinds[:f.depth]) {
		names = append(names, wrapperNames[kind])
	}
	return strings.Join(slices.Compact(names), " inside ")
}

func newParser(o *Options) (*parser, error) {
	p := &parser{options: o, fields: newFields(o), clock: clock{zone: cmp.Or(o.Zone, time.UTC), format: o.TimeFormat}}
	p.values = make(values, len(p.fields.asked))
	p.json.root.field = new(field)
	var invalid error
	for _, f := range textFormats(o.Pattern) {
		pattern, err := compile(f, p.fields)
		if err != nil {
			invalid = fmt.Errorf("the pattern: %w", err)
			continue
		}
		if f.name == customFormat {
			p.custom = true
			p.json.declared = jsonMembers(f.pattern)
		}
		if role := p.fields.firstMissing(pattern.fields); role >= 0 {
			invalid = p.fields.missingError(role, pattern.fields.names())
			p.lacking = append(p.lacking, pattern)
			continue
		}
		p.patterns = append(p.patterns, pattern)
	}
	isUsable := len(p.patterns) > 0 || len(p.json.declared) > 1 || !p.custom && len(p.lacking) > 0
	if !isUsable {
		return nil, invalid
	}
	return p, nil
}

// parse reads a line into r, or returns why it cannot.
func (p *parser) parse(line string, r *Request) (why string) {
	p.repeats = 1
	p.droppedRow = ""
	// After a line of a built-in format without wrappers, there is rarely anything to unwrap.
	if !p.custom && p.state.header.text == "" && p.takeShortcut([]layer{{text: line}}, r) && len(p.doubts) == 0 {
		return ""
	}
	why = p.parseWrapped(layer{text: line}, r)
	if why == "" {
		p.state.numbered = slices.Contains(p.format.kinds[:p.format.depth], numberWrapper)
	}
	return why
}

// parseWrapped removes everything that looks like a wrapper, and then puts wrappers back until the
// text has a known format.
func (p *parser) parseWrapped(outer layer, r *Request) (why string) {
	var room [mostWrappers + 1]layer
	layers, why := p.unwrap(room[:0], outer)
	if why != "" {
		return why
	}
	ambiguous := false
	if p.custom && (p.options.Client != "" || p.options.Tier != "" || len(p.options.Attributes) > 0) {
		layers, ambiguous = p.keepOwnFields(layers, r)
	}
	why = p.parseLayers(layers, r)
	if ambiguous {
		p.doubt(ambiguousPrefix)
	}
	return why
}

// parseLayers reads the innermost layer that has a known format.
func (p *parser) parseLayers(layers []layer, r *Request) (why string) {
	innermost := layers[len(layers)-1]
	if p.readDirective(innermost) {
		return notALine
	}
	why = p.parseAsRow(layers, r)
	if !mayBeMisread(why) {
		return why
	}
	if p.takeShortcut(layers, r) {
		return ""
	}
	for _, l := range slices.Backward(layers) {
		reason := p.parseLayer(l, innermost.wrappers, r)
		if !mayBeMisread(reason) {
			return reason
		}
		why = moreSpecific(why, reason)
	}
	if p.readCSVHeader(layers) {
		return notALine
	}
	return why
}

// takeShortcut tries to read a line like the previous line. Now and then it declines, in case a longer
// format matches too.
func (p *parser) takeShortcut(layers []layer, r *Request) bool {
	const mostUses = 1024
	last := &p.last
	index := last.depth - layers[0].depth
	if last.pattern == nil || last.uses >= mostUses || index < 0 || layers[len(layers)-1].wrappers != last.innermost {
		return false
	}
	last.uses++
	hasMore, why := p.parseText(last.pattern, layers[index], r)
	return why == "" && hasMore == last.hasMore
}

// parseLayer tries the text formats and JSON on a text.
func (p *parser) parseLayer(l layer, innermost wrappers, r *Request) (why string) {
	why = noFormat
	isJSON := isObject(l.text)
	for _, pattern := range p.patterns {
		if isJSON && !strings.HasPrefix(pattern.prefix, "{") {
			continue
		}
		hasMore, reason := p.parseText(pattern, l, r)
		if !mayBeMisread(reason) {
			p.last = shortcut{pattern: pattern, innermost: innermost, depth: l.depth, hasMore: hasMore}
			return reason
		}
		why = moreSpecific(why, reason)
	}
	if isJSON {
		return p.parseJSON(l, r)
	}
	if object, ok := caddyConsole(l.text); ok {
		return p.parseJSON(layer{object, l.wrappers}, r)
	}
	return why
}

var padding = lazyRegexp(`  +`)

// parseText reads a text with one pattern. A user's pattern also matches columns that are padded with spaces.
func (p *parser) parseText(pattern *pattern, l layer, r *Request) (hasMore bool, why string) {
	hasMore, why = p.applyPattern(pattern, l, r)
	if why == "" || !p.custom || !strings.Contains(l.text, "  ") {
		return hasMore, why
	}
	l.text = padding().ReplaceAllString(strings.TrimSpace(l.text), " ")
	if hasMore, reason := p.applyPattern(pattern, l, r); reason == "" && !slices.Contains(p.doubts, ignoredAddress) {
		return hasMore, ""
	}
	return hasMore, why
}

func (p *parser) applyPattern(pattern *pattern, l layer, r *Request) (hasMore bool, why string) {
	clear(p.values)
	m := matcher{values: p.values, clock: &p.clock}
	if !m.match(pattern, l.text) {
		return false, noFormat
	}
	p.format = format{pattern.name, pattern.server, l.wrappers}
	p.more = m.more
	why = p.request(r, pattern.hasRoutes)
	if why == "" && pattern.keySeparator != "" && strings.Contains(WithoutScheme(r.Key), pattern.keySeparator) {
		p.doubt(wideKey)
	}
	return m.more != "", why
}

// carriesLine reports whether the current JSON object or CSV row is only a wrapper around a line.
func (p *parser) carriesLine() bool {
	vs := p.values
	isRequest := vs[roleMethod].text != "" || vs[roleRequest].text != ""
	hasClient := vs[roleAddress].text != "" || vs[roleClient].text != ""
	return vs[roleMessage].text != "" && (!isRequest || !hasClient) && p.format.depth < mostWrappers
}

// mayBeMisread reports whether a line could have failed for this reason because it has another format.
func mayBeMisread(why string) bool {
	switch why {
	case noFormat, noTime, noTimeField, ambiguousDate, unknownZone, badAddress, wrongColumns:
		return true
	}
	return false
}

// moreSpecific returns the first reason, unless that reason says nothing.
func moreSpecific(first, second string) string {
	if first == noFormat {
		return second
	}
	return first
}

// doubt notes a problem with the current line, which is read anyway.
func (p *parser) doubt(what string) { p.doubts = append(p.doubts, what) }
