package front

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/limit"
)

const typeBlank = "about:blank"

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
		Type: typeBlank, Title: http.StatusText(status), Status: status,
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

// BadRequestIfUnidentified returns p, unless p.Unidentified is set. It then returns a problem with status 400, and removes
// the headers of the denial from h. A gateway that loses its clients' keys or addresses then does not tell them that
// their quota is used up.
func (p *Problem) BadRequestIfUnidentified(h http.Header) *Problem {
	if p.Unidentified == "" {
		return p
	}
	maps.DeleteFunc(h, func(name string, _ []string) bool { return IsLimitHeader(name) || name == "Retry-After" })
	return NewProblem(http.StatusBadRequest, "", p.Unidentified)
}

func (p *Problem) Error() string { return p.Detail }

// unavailable is implemented by errors of a Checker that may not occur at another time or node.
type unavailable interface {
	error
	Unavailable() bool
}

// ProblemOf returns the response for an error from a [Checker]:
//
//   - a *Problem is returned unchanged
//   - 400 for a *[limit.InputError]
//   - 404 for [limit.ErrNoHold]
//   - 424 for a *[limit.RefundError], because clients do not retry after that status
//   - 503 with Overloaded set if [IsOverloaded] is true
//   - 503 if the context ended, or if the error has an Unavailable method that returns true
//   - 500 for any other error, without its text, which may contain internal details
func ProblemOf(err error) *Problem {
	if problem, ok := errors.AsType[*Problem](err); ok {
		return problem
	}
	var input *limit.InputError
	var refund *limit.RefundError
	switch {
	case errors.As(err, &input):
		return NewProblem(http.StatusBadRequest, input.Field, input.Error())
	case errors.Is(err, limit.ErrNoHold):
		return NewProblem(http.StatusNotFound, "hold", "hold: is unknown because it has ended or its node has crashed; this call counted nothing")
	case errors.As(err, &refund):
		return NewProblem(http.StatusFailedDependency, "", fmt.Sprintf(
			"the cost was refunded to %d of %d limits, and the other refunds may be lost; do not retry, because some limits would be refunded twice",
			refund.Returned, refund.Of))
	case IsOverloaded(err):
		return NewOverloadProblem("the rate limiter is too busy to decide the request")
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return NewProblem(http.StatusServiceUnavailable, "", "the request ended before it was decided")
	}
	if u, ok := errors.AsType[unavailable](err); ok && u.Unavailable() {
		return NewProblem(http.StatusServiceUnavailable, "", "no node could be reached to decide the request")
	}
	return NewProblem(http.StatusInternalServerError, "", "the request could not be decided")
}

// JSON returns the body of the response. Invalid UTF-8 is replaced, because the texts may quote the
// client.
func (p *Problem) JSON() []byte {
	// json.Marshal gives the same result, but would add its encoder to every program that uses the middleware.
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
	b = appendText(b, `,"window":`, p.Window)
	if p.RetryAfter != 0 {
		b = appendInt(b, `,"retry_after":`, p.RetryAfter)
	}
	b = appendText(b, `,"detail":`, p.Detail)
	b = appendText(b, `,"field":`, p.Field)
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

// Write writes the response. It forbids caching, as RFC 6585 requires for a 429, because the next
// request may be allowed.
func (p *Problem) Write(w http.ResponseWriter) {
	h := w.Header()
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	if p.Overloaded {
		SetOverloaded(h)
	}
	w.WriteHeader(p.Status)
	w.Write(p.JSON())
}
