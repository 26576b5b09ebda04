package admin

import (
	"errors"
	"net/http"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/front/respond"
)

// Refusal is a problem with details that only this server has.
type Refusal struct {
	*front.Problem
	// Errors lists everything that is wrong with a body.
	Errors []FieldError `json:"errors,omitempty"`
	// Clients lists clients that still have the tier that was to be deleted.
	Clients []string `json:"clients,omitempty"`
	// Accounts is like Clients, for accounts.
	Accounts []string `json:"accounts,omitempty"`

	authenticate string // the header WWW-Authenticate; empty: none
	allow        string // the header Allow; empty: none
}

// FieldError is one mistake in a body.
type FieldError struct {
	Field  string `json:"field"`  // its path, such as rules[0].limit; empty: the whole body
	Detail string `json:"detail"` // what is wrong, and what would be right
	Line   int    `json:"line"`   // of the body, from 1
	Column int    `json:"column"` // in characters, from 1
}

// Unwrap lets respond.ProblemOf find the problem.
func (r *Refusal) Unwrap() error { return r.Problem }

// refuse responds with an error.
func refuse(w http.ResponseWriter, err error) {
	r, ok := errors.AsType[*Refusal](err)
	if !ok {
		r = &Refusal{Problem: respond.ProblemOf(err)}
	}
	h := w.Header()
	if r.authenticate != "" {
		h.Set("WWW-Authenticate", r.authenticate)
	}
	if r.allow != "" {
		h.Set("Allow", r.allow)
	}
	if r.Overloaded {
		limitheaders.SetOverloaded(h)
	}
	if r.Status == http.StatusUnsupportedMediaType {
		h.Set("Accept", "application/json")
	}
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	w.WriteHeader(r.Status)
	body, _ := json.Marshal(r, jsontext.AllowInvalidUTF8(true)) // texts may quote the client
	w.Write(body)
}

func wrongMethod(allowed string) error {
	return &Refusal{Problem: front.NewProblem(http.StatusMethodNotAllowed, "", "method not allowed; use "+allowed), allow: allowed}
}
