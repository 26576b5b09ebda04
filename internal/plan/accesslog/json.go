package accesslog

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/ringlimit/ringlimit/internal/collections/each"
)

// jsonReader remembers the members of the JSON lines that a parser has seen.
type jsonReader struct {
	root     jsonField
	count    int                 // of members, at all depths
	declared map[string]variable // by member name, from the user's pattern
}

// jsonField is a member of a line, or of an object in a line. Its name is its path, such as request_headers_x_api_key.
type jsonField struct {
	*field
	members map[string]*jsonField
}

// Bounds on what is remembered, because clients choose the names of their headers.
const (
	mostMembers = 4096
	mostDepth   = 6
)

func isObject(text string) bool { return strings.HasPrefix(text, "{") && gjson.Valid(text) }

// parseJSON reads an object, which is either a request or a wrapper around a line.
func (p *parser) parseJSON(l layer, r *Request) (why string) {
	if isCaddyError(l.text) {
		return noRequest // Caddy also writes an access line for the same request
	}
	p.readObject(l)
	if p.carriesLine() {
		hasPath := p.values[rolePath].text != ""
		why = p.parseMessage(l, r)
		if why == "" || !hasPath {
			return why
		}
		p.readObject(l)
	}
	return p.request(r, true)
}

// isCaddyError reports whether an object is from Caddy's error log. It searches for the end of the
// logger's name, because searching JSON for a text that starts with a quote is slow.
func isCaddyError(object string) bool {
	before, _, found := strings.Cut(object[:min(len(object), 100)], ".log.error")
	return found && strings.HasSuffix(before, `"logger":"http`)
}

func (p *parser) readObject(l layer) {
	clear(p.values)
	p.format = format{name: jsonFormat, wrappers: l.wrappers}
	p.json.root.read(gjson.Parse(l.text), p, 1)
}

// dockerPiece is about the size at which Docker splits a line.
const dockerPiece = 16_000

// parseMessage reads the line inside a JSON object.
func (p *parser) parseMessage(l layer, r *Request) (why string) {
	text := p.values[roleMessage].text
	if p.values[roleMessage].name() != "log" {
		return p.parseWrapped(layer{strings.TrimRight(text, "\r\n"), l.with(jsonWrapper)}, r)
	}
	// Docker ends a complete line with a newline. Log shippers use the same field without newlines.
	complete := strings.HasSuffix(text, "\n")
	p.state.docker = p.state.docker || complete
	if !complete && (len(text) < dockerPiece || !strings.HasPrefix(l.text, `{"log":`)) {
		before := p.state
		why = p.parseWrapped(layer{text, l.with(jsonWrapper)}, r)
		if why == "" || !before.docker {
			return why
		}
		p.state = before
	}
	text, complete = p.join(strings.Contains(l.text, `"stream":"stderr"`), text, complete)
	if !complete {
		return notALine
	}
	return p.parseWrapped(layer{strings.TrimRight(text, "\r\n"), l.with(dockerWrapper)}, r)
}

// caddyConsole converts a line of Caddy's console encoder to JSON.
func caddyConsole(line string) (object string, ok bool) {
	head, members, found := strings.Cut(line, "\t{")
	if !found || !strings.Contains(head, "\thttp.log.access") {
		return "", false
	}
	stamp, _, _ := strings.Cut(head, "\t")
	object = `{"ts":` + strconv.Quote(stamp) + "," + members
	return object, gjson.Valid(object)
}

func (j *jsonField) member(key string, p *parser) *jsonField {
	if m := j.members[key]; m != nil {
		return m
	}
	m := &jsonField{field: p.fields.named(strings.TrimPrefix(j.name+"."+key, "."))}
	if v, ok := p.json.declared[key]; ok {
		declared := p.fields.declared(v)
		declared.uses = slices.Concat(declared.uses, m.uses)
		m.field = declared
	}
	if j.members == nil {
		j.members = map[string]*jsonField{}
	}
	if p.json.count < mostMembers {
		p.json.count++
		j.members[strings.Clone(key)] = m
	}
	return m
}

// read reads an object into the values of p.
func (j *jsonField) read(object gjson.Result, p *parser, depth int) {
	object.ForEach(func(key, v gjson.Result) bool {
		m := j.member(key.Str, p)
		if m.server != "" && p.format.server == "" {
			p.format.server = m.server
		}
		switch {
		case v.IsObject() && depth < mostDepth:
			m.read(v, p, depth+1)
			if m.has(roleMessage) && p.values[roleMessage].text == "" {
				p.values[roleMessage] = value{text: v.Raw, rank: mostMembers} // a message in a string is better
			}
		case len(m.uses) == 0:
		case v.IsArray():
			p.values.set(m.field, m.textOfArray(v))
		case v.Type == gjson.String:
			p.values.set(m.field, v.Str)
		case v.Type == gjson.Number:
			p.values.set(m.field, v.Raw)
		}
		return true
	})
}

// textOfArray returns the value of a member that is an array, such as a header in Caddy's log.
func (j *jsonField) textOfArray(array gjson.Result) string {
	switch {
	case j.has(roleMessage): // journalctl writes a message with control characters as bytes
		text := each.Map(array.Array(), func(item gjson.Result) byte { return byte(item.Int()) })
		return string(text)
	case (j.has(roleAddress) || j.has(roleForwarded)) && strings.Contains(array.Raw, `",`):
		list := each.Map(array.Array(), func(item gjson.Result) string { return item.Str })
		return strings.Join(list, ",")
	}
	return array.Get("0").String()
}

// fieldNames lists the fields that were seen.
func (j *jsonField) fieldNames() (names []string) {
	for _, m := range j.members {
		if m.members == nil {
			names = append(names, m.name)
		}
		names = append(names, m.fieldNames()...)
	}
	return names
}
