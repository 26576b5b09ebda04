package front

import (
	"net/http"
	"strconv"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
)

// Problem is an error response: application/problem+json, RFC 9457.
type Problem struct {
	Type       string   `json:"type"`
	Title      string   `json:"title"`
	Status     int      `json:"status"`
	Policies   []string `json:"violated-policies,omitempty"`
	Limit      *int64   `json:"limit,omitempty"`
	Window     string   `json:"window,omitempty"`
	RetryAfter int64    `json:"retry_after,omitzero"` // seconds, without jitter
	Detail     string   `json:"detail,omitempty"`     // what is wrong, and how to fix it
	Field      string   `json:"field,omitempty"`      // which part of the request is wrong
	Overloaded bool     `json:"overloaded,omitzero"`  // see [IsOverloaded]

	// Unidentified, if not empty, says that the request was denied because its client is not known, and why.
	Unidentified string `json:"-"`
}

// NewProblem returns a problem with the given status, field and detail. Long strings are truncated,
// because they may quote names that the client chose.
func NewProblem(status int, field, detail string) *Problem {
	return &Problem{
		Type: "about:blank", Title: http.StatusText(status), Status: status,
		Detail: clip(detail, 300), Field: clip(field, 100),
	}
}

// clip cuts the text to at most that many bytes, without splitting a character.
func clip(text string, most int) string {
	if len(text) <= most {
		return text
	}
	end := most
	for end > most-utf8.UTFMax && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end]
}

func (p *Problem) Error() string { return p.Detail }

// JSON returns the body of the response. Invalid UTF-8 is replaced, because the texts may quote the
// client.
func (p *Problem) JSON() []byte {
	// Every denied check ends here. json.Marshal gives the same result, but takes 1.8 µs instead of 0.7, which adds 6% to a
	// request of a flood.
	b := make([]byte, 0, 256)
	b = appendQuoted(b, `{"type":`, p.Type)
	b = appendQuoted(b, `,"title":`, p.Title)
	b = appendInt(b, `,"status":`, int64(p.Status))
	if len(p.Policies) > 0 {
		b = appendQuoted(b, `,"violated-policies":[`, p.Policies[0])
		for _, policy := range p.Policies[1:] {
			b = appendQuoted(b, ",", policy)
		}
		b = append(b, ']')
	}
	if p.Limit != nil {
		b = appendInt(b, `,"limit":`, *p.Limit)
	}
	b = appendUnlessEmpty(b, `,"window":`, p.Window)
	if p.RetryAfter != 0 {
		b = appendInt(b, `,"retry_after":`, p.RetryAfter)
	}
	b = appendUnlessEmpty(b, `,"detail":`, p.Detail)
	b = appendUnlessEmpty(b, `,"field":`, p.Field)
	if p.Overloaded {
		b = append(b, `,"overloaded":true`...)
	}
	return append(b, '}')
}

// appendQuoted appends the prefix, and then the text as a JSON string. Invalid UTF-8 is replaced.
func appendQuoted(b []byte, prefix, text string) []byte {
	b = append(b, prefix...)
	b, _ = jsontext.AppendQuote(b, text)
	return b
}

func appendUnlessEmpty(b []byte, prefix, text string) []byte {
	if text == "" {
		return b
	}
	return appendQuoted(b, prefix, text)
}

func appendInt(b []byte, prefix string, n int64) []byte {
	return strconv.AppendInt(append(b, prefix...), n, 10)
}

// Write writes the response. It forbids caching, as RFC 6585 requires for a 429, because the next
// request may be allowed.
func (p *Problem) Write(w http.ResponseWriter) {
	h := w.Header()
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	if p.Overloaded {
		limitheaders.SetOverloaded(h)
	}
	w.WriteHeader(p.Status)
	w.Write(p.JSON())
}
