package fastpath

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"
	"golang.org/x/net/http/httpguts"
)

// maxFields limits the header fields of a request on the fast path, and with them the memory that a connection keeps.
const maxFields = 128

// A requestBuilder turns what fasthttp has parsed into the http.Request that net/http would have made.
//
// The two libraries repair and reject malformed requests in different ways. So a request is accepted only if its parts,
// written out again, are exactly the bytes that arrived, and each part is valid for net/http. Such a head has only
// one meaning.
type requestBuilder struct {
	template *http.Request // the fields that are the same for all requests of the connection

	request http.Request
	url     url.URL
	header  http.Header
	values  []string // backs the values of header

	// A client's requests look alike, so these results are kept for the next one.
	target    string
	targetURL *url.URL
	names     []fieldName // by position
}

type fieldName struct{ sent, canonical string }

// build returns the request without its body, or false if the request is unusual. head is the text from which h was
// parsed. The result is valid until the next call.
func (b *requestBuilder) build(head string, h *fasthttp.RequestHeader) (*http.Request, bool) {
	b.request = *b.template
	text := matcher{rest: head}
	ok := b.setRequestLine(&text, h) && b.setHeader(&text, h) && b.setHost() && b.setFraming()
	return &b.request, ok && b.request.Close == h.ConnectionClose()
}

func (b *requestBuilder) setRequestLine(text *matcher, h *fasthttp.RequestHeader) bool {
	r := &b.request
	r.Method = text.take(h.Method())
	text.skip(" ")
	r.RequestURI = text.take(h.RequestURI())
	text.skip(" ")
	r.Proto = text.take(h.Protocol())
	text.skip("\r\n")
	if text.failed || r.Proto != "HTTP/1.1" && r.Proto != "HTTP/1.0" {
		return false
	}
	r.ProtoMajor, r.ProtoMinor, _ = http.ParseHTTPVersion(r.Proto)
	return httpguts.ValidHeaderFieldName(r.Method) && b.setURL(r.RequestURI) // both are tokens
}

func (b *requestBuilder) setURL(target string) bool {
	if !strings.HasPrefix(target, "/") {
		return false
	}
	if target != b.target {
		parsed, err := url.ParseRequestURI(target)
		if err != nil || strings.Contains(target, " ") {
			return false
		}
		b.target = target
		b.targetURL = parsed
	}
	b.url = *b.targetURL
	b.request.URL = &b.url
	return true
}

func (b *requestBuilder) setHeader(text *matcher, h *fasthttp.RequestHeader) bool {
	if b.header == nil {
		b.header = make(http.Header)
	}
	clear(b.header)
	clear(b.values)
	b.values = b.values[:0]
	b.request.Header = b.header
	for parsedName, parsedValue := range h.AllInOrder() {
		name := text.take(parsedName)
		text.skip(":")
		text.skipBlanks()
		value := text.take(parsedValue)
		text.skipBlanks()
		text.skip("\r\n")
		if text.failed || !b.addField(name, value) {
			return false
		}
	}
	if pragma := b.header["Pragma"]; pragma != nil && pragma[0] == "no-cache" && b.header["Cache-Control"] == nil {
		b.header.Set("Cache-Control", "no-cache") // as net/http does
	}
	return text.rest == "\r\n"
}

func (b *requestBuilder) addField(name, value string) bool {
	i := len(b.values)
	if i == maxFields || !httpguts.ValidHeaderFieldValue(value) {
		return false
	}
	name, ok := b.canonicalName(i, name)
	if !ok {
		return false
	}
	b.values = append(b.values, value)
	if earlier, repeated := b.header[name]; repeated {
		b.header[name] = append(earlier, value)
	} else {
		b.header[name] = b.values[i : i+1 : i+1]
	}
	return true
}

// canonicalName returns the canonical form of the name of field i, or false if the name is invalid.
func (b *requestBuilder) canonicalName(i int, name string) (string, bool) {
	if i < len(b.names) && b.names[i].sent == name {
		return b.names[i].canonical, true
	}
	if !httpguts.ValidHeaderFieldName(name) {
		return "", false
	}
	name = strings.Clone(name) // or it would keep the whole head alive
	b.names = append(b.names[:i], fieldName{sent: name, canonical: http.CanonicalHeaderKey(name)})
	return b.names[i].canonical, true
}

func (b *requestBuilder) setHost() bool {
	hosts := b.header["Host"]
	if len(hosts) != 1 {
		return len(hosts) == 0 && b.request.ProtoMinor == 0
	}
	b.request.Host = hosts[0]
	delete(b.header, "Host")
	return httpguts.ValidHostHeader(hosts[0])
}

// setFraming determines where the request ends, and whether another may follow.
func (b *requestBuilder) setFraming() bool {
	if b.header["Transfer-Encoding"] != nil || b.header["Expect"] != nil {
		return false
	}
	return b.setClose() && b.setContentLength()
}

func (b *requestBuilder) setContentLength() bool {
	lengths := b.header["Content-Length"]
	if len(lengths) != 1 {
		return len(lengths) == 0
	}
	length, err := strconv.ParseUint(lengths[0], 10, 63)
	b.request.ContentLength = int64(length)
	return err == nil
}

// setClose accepts only the values of Connection that clients commonly send. net/http itself reads others in two ways.
func (b *requestBuilder) setClose() bool {
	r := &b.request
	options := b.header["Connection"]
	switch {
	case len(options) == 0:
		r.Close = r.ProtoMinor == 0
	case len(options) > 1:
		return false
	case options[0] == "close" || options[0] == "Close":
		r.Close = true
	case options[0] == "Upgrade, HTTP2-Settings": // Java's HttpClient offers h2c, which net/http ignores too
		r.Close = r.ProtoMinor == 0
	default:
		return options[0] == "keep-alive" || options[0] == "Keep-Alive"
	}
	return true
}

// A matcher compares a text, from left to right, with the parts that it should consist of.
type matcher struct {
	rest   string
	failed bool // some part did not match
}

// take consumes part, and returns it as a substring of the text.
func (m *matcher) take(part []byte) string {
	if len(part) > len(m.rest) || m.rest[:len(part)] != string(part) {
		m.failed = true
		return ""
	}
	taken := m.rest[:len(part)]
	m.rest = m.rest[len(part):]
	return taken
}

func (m *matcher) skip(part string) {
	rest, found := strings.CutPrefix(m.rest, part)
	m.rest = rest
	m.failed = m.failed || !found
}

func (m *matcher) skipBlanks() {
	for m.rest != "" && (m.rest[0] == ' ' || m.rest[0] == '\t') {
		m.rest = m.rest[1:]
	}
}
