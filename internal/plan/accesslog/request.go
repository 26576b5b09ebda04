package accesslog

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/limit"
)

// Request is a line of a log.
type Request struct {
	Time       int64         // when it came, in Unix nanoseconds
	Duration   time.Duration // 0: not known
	Status     int           // of its response; 0: not known
	Cost       int64         // -1: not known
	Address    netip.Addr
	Key        string // empty: the client is its address
	Method     string // empty, like Path, in a log that has no routes
	Path       string // without the query
	Tier       string
	Attributes []string // in the order of the Options; empty: it has none
}

// request builds r from the values of the current line, or returns why it cannot.
func (p *parser) request(r *Request, needsRoute bool) (why string) {
	vs := p.values
	p.doubts = p.doubts[:0]
	p.logged, why = p.timestamp()
	if why != "" {
		return why
	}
	*r = Request{Time: p.logged, Cost: -1, Attributes: r.Attributes[:0]}
	p.timing(r)
	if status, err := strconv.ParseUint(vs[roleStatus].text, 10, 10); err == nil {
		r.Status = int(status)
	}
	if why := p.route(r, needsRoute); why != "" {
		return why
	}
	if why := p.client(r); why != "" {
		return why
	}
	if text := vs[roleCost].text; text != "" {
		cost, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if r.Cost = int64(cost); err != nil || cost < 0 || cost > limit.MaxCost || float64(r.Cost) != cost {
			return badCost
		}
	}
	r.Tier = usable(vs[roleTier].text)
	for _, v := range vs[roleAttributes:] {
		r.Attributes = append(r.Attributes, usable(v.text))
	}
	return ""
}

// route sets the method and path of r, and reads the query parameters that the user named. A line
// without a valid request is skipped, because the server would not have checked a limit for it.
func (p *parser) route(r *Request, required bool) (why string) {
	method, target, ok := p.methodAndTarget()
	switch {
	case target == "" && !required:
		return ""
	case target == "" && p.format.name == jsonFormat && p.values[roleRequest].text == "":
		return noPath
	}
	path, query, _ := strings.Cut(target, "?")
	path = withoutHost(path)
	if !ok || !isMethod(method) || path != "*" && !strings.HasPrefix(path, "/") {
		return noRequest
	}
	r.Method, r.Path = method, escaped(path)
	if len(r.Method)+1+len(r.Path) > limit.MaxRouteBytes {
		return noRequest
	}
	if len(p.fields.arguments) > 0 {
		p.readArguments(cmp.Or(query, strings.TrimPrefix(p.values[roleQuery].text, "?")))
	}
	return ""
}

// methodAndTarget reads the two from their own fields or from a request line.
func (p *parser) methodAndTarget() (method, target string, ok bool) {
	method, target = p.values[roleMethod].text, p.values[rolePath].text
	line := p.values[roleRequest].text
	if line != "" && p.options.Path == "" && namesLogFile(p.values[rolePath].from, target) {
		if line[0] == '/' || strings.Contains(line, " /") {
			target = "" // the request field has the real target
		}
	}
	switch {
	case target != "" && target[0] >= 'A' && target[0] <= 'Z' && strings.Contains(target, " "):
		line, target = target, "" // the path field has a whole request line
	case line == "", method != "" && target != "":
		return method, target, true
	case line[0] == '/' && (method != "" || p.format.name == csvFormat): // the request field has only a path
		return method, line, true
	}
	method, inLine, _ := strings.Cut(line, " ")
	if at := strings.LastIndex(inLine, " HTTP/"); at >= 0 {
		inLine = inLine[:at]
	}
	if p.options.Method != "" {
		method = cmp.Or(p.values[roleMethod].text, method)
	}
	if p.options.Path == "" || target == "" {
		target = inLine
	}
	return method, target, !strings.Contains(line, `] "`) // a truncated line that runs into the next line
}

// withoutHost returns the path of a URL such as https://example.com/a or example.com/a.
func withoutHost(target string) string {
	if strings.HasPrefix(target, "/") {
		return target
	}
	if _, rest, absolute := strings.Cut(target, "://"); absolute {
		if slash := strings.IndexByte(rest, '/'); slash >= 0 {
			return rest[slash:]
		}
		return "/"
	}
	if host, _, found := strings.Cut(target, "/"); found && hostName().MatchString(host) {
		return target[len(host):]
	}
	return target
}

func isMethod(text string) bool {
	return len(text) <= 32 && !strings.ContainsFunc(text, func(c rune) bool { return c < '-' || c > 'z' })
}

func (p *parser) readArguments(query string) {
	var parsed url.Values
	for role, name := range p.fields.arguments {
		if p.values[role].text != "" {
			continue
		}
		if parsed == nil {
			parsed, _ = url.ParseQuery(query) // it returns what can be read
		}
		p.values[role].text = parsed.Get(name)
	}
}

// escaped returns a path as a client has to send it.
func escaped(path string) string {
	plain := func(c byte) bool { return c > ' ' && c < 0x7f }
	at := 0
	for at < len(path) && plain(path[at]) {
		at++
	}
	if at == len(path) {
		return path
	}
	b := []byte(path[:at])
	for _, c := range []byte(path[at:]) {
		if plain(c) {
			b = append(b, c)
		} else {
			b = fmt.Appendf(b, "%%%02X", c)
		}
	}
	return string(b)
}

// usable returns a text that a check can have: other bytes than UTF-8 are read as Latin-1, and one that is too
// long is hashed, as by a node.
func usable(text string) string {
	if !utf8.ValidString(text) {
		letters := make([]rune, len(text))
		for i := range len(text) {
			letters[i] = rune(text[i])
		}
		text = string(letters)
	}
	if len(text) > limit.MaxKeyBytes {
		sum := sha256.Sum256([]byte(text))
		return "sha256:" + hex.EncodeToString(sum[:])
	}
	return text
}

// append appends all of r but its time.
func (r *Request) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(r.Duration/time.Microsecond))
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.Status)), uint64(r.Cost+1))
	b, _ = r.Address.AppendBinary(append(b, byte(r.Address.BitLen()/8))) // it never fails
	for _, text := range [...]string{r.Key, r.Method, r.Path, r.Tier} {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	for _, text := range r.Attributes {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	return b
}

// Decode makes r of what [Read] has given.
func (r *Request) Decode(at int64, record []byte) {
	all, read := string(record), 0
	number := func() int64 {
		n, size := binary.Uvarint(record[read:])
		read += size
		return int64(n)
	}
	text := func() string {
		size := int(number())
		read += size
		return all[read-size : read]
	}
	r.Time, r.Duration, r.Status, r.Cost = at, time.Duration(number())*time.Microsecond, int(number()), number()-1
	size := len(text())
	r.Address, _ = netip.AddrFromSlice(record[read-size : read])
	r.Key, r.Method, r.Path, r.Tier = text(), text(), text(), text()
	for r.Attributes = r.Attributes[:0]; read < len(record); {
		r.Attributes = append(r.Attributes, text())
	}
}
