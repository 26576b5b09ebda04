package accesslog

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
)

// pattern is a compiled text format: a prefix, and then fields, each with the text that ends it.
type pattern struct {
	textFormat
	prefix       string
	parts        []part
	fields       fieldList
	server       server
	hasRoutes    bool
	keySeparator string // what separates an unquoted key from its neighbors, if the pattern has such a key
}

type part struct {
	*field
	end        string // if empty, the field is the last of the line
	shape      shape
	isList     bool      // the value may be a list such as "a, b"
	beforePath bool      // end is the first slash of the next field, as in $host$request_uri
	captures   fieldList // the fields inside HAProxy's {a|b}
}

// A shape is what the text of a field must look like. It keeps fields from shifting.
type shape int

const (
	anyText shape = iota
	oneWord
	skippedWord // one word that has no role and ends at a space
	number
	statusCode
	userName
	bareTime     // a timestamp that may contain its own separator
	bareRequest  // a request line without quotes
	captureBlock // HAProxy's captured headers, which may be absent
)

// mostCaptures is how many of HAProxy's captured request headers can be named.
const mostCaptures = 8

func compile(format textFormat, f *fields) (*pattern, error) {
	prefix, variables := splitPattern(format.pattern)
	if len(variables) == 0 {
		return nil, errors.New("has no field; write it as in the server's configuration, like '$remote_addr [$time_local] \"$request\"' or '%h %t \"%r\"'")
	}
	p := &pattern{textFormat: format, prefix: prefix}
	for i, v := range variables {
		next := part{field: f.declared(v), end: v.after}
		if i == 0 || variables[i-1].after != "" {
			p.parts = append(p.parts, next)
		} else if !p.addAdjacent(next) {
			return nil, fmt.Errorf("there is no separator between %s and %s", variables[i-1].source, v.source)
		}
	}
	for i := range p.parts {
		p.register(&p.parts[i], f)
	}
	for i := range p.parts {
		part := &p.parts[i]
		part.shape = p.shapeOf(part)
		if part.shape == oneWord && len(part.uses) == 0 && part.end == " " && !part.isList {
			part.shape = skippedWord
		}
	}
	if p.name == customFormat && !f.byAddress {
		p.keySeparator = keySeparator(p.parts)
	}
	p.hasRoutes = p.fields.has(roleRequest) || p.fields.has(rolePath)
	return p, nil
}

// declared returns the field for a variable of a pattern.
func (f *fields) declared(v variable) *field {
	n := f.named(v.name)
	n.timeFormat = v.timeFormat
	if listed(v.name, "request_time upstream_response_time") {
		n.unit = cmp.Or(f.unit, time.Second)
	}
	return n
}

// addAdjacent adds a field that directly follows the previous field. It reports false if the two
// have to be told apart and cannot be.
func (p *pattern) addAdjacent(next part) bool {
	last := &p.parts[len(p.parts)-1]
	switch {
	case last.has(rolePath) && (next.has(roleQuery) || next.name == "is_args"), len(last.uses)+len(next.uses) == 0:
		last.end = next.end
	case next.has(rolePath):
		last.end = "/"
		last.beforePath = true
		p.parts = append(p.parts, next)
	default:
		return false
	}
	return true
}

// register adds the fields of a part to the pattern's list.
func (p *pattern) register(part *part, f *fields) {
	p.fields = append(p.fields, part.field)
	if part.server == cloudFront || part.server == iis {
		p.server = part.server
	}
	if part.name == "host" && p.name != customFormat { // X-Forwarded-For is often logged in its place
		part.uses = append(part.uses, use{roleForwarded, math.MaxInt})
	}
	part.isList = part.has(roleAddress) || part.has(roleForwarded) || strings.HasPrefix(part.name, "upstream_") ||
		strings.HasPrefix(part.name, "http_") || part.name == "host"
	if part.name == requestCaptures {
		for i := range mostCaptures {
			part.captures = append(part.captures, f.named(fmt.Sprint("capture", i+1)))
		}
		p.fields = append(p.fields, part.captures...)
	}
}

func (p *pattern) shapeOf(part *part) shape {
	builtin := p.name != customFormat
	enclosed := strings.HasPrefix(part.end, `"`) || strings.HasPrefix(part.end, "]")
	switch {
	case part.name == requestCaptures, part.name == responseCaptures:
		return captureBlock
	case part.name == "remote_user":
		return userName
	case part.has(roleStatus):
		return statusCode
	case listed(part.name, "remote_port s_port bytes_received request_length"), builtin && part.has(roleDuration):
		return number
	case enclosed:
		return anyText
	case listed(part.name, "remote_addr ident host type body_bytes_sent request_time duration_us duration_ms duration_s"):
		return oneWord
	case builtin && !listed(part.name, "details path more") && part.end != "\t":
		return oneWord
	case part.has(roleTime) && part.end != "" && !p.fields.has(roleDate):
		return bareTime
	case part.has(roleRequest) && strings.HasPrefix(part.end, " "):
		return bareRequest
	}
	return anyText
}
