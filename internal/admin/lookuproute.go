package admin

import (
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/contenttype"
	"github.com/ringlimit/ringlimit/limit"
)

// A lookup changes nothing. It is a POST because a key in a URL would end up in access logs.
const (
	LookupPath      = "/v1/lookup"
	lookupResetPath = "/v1/lookup/reset"
	maxLookupBytes  = 1 << 20
)

type lookupRequest struct {
	Search  *string         `json:"search"`
	Subject *status.Subject `json:"subject"`

	Key        string    `json:"key"`
	IP         string    `json:"ip"`
	Tier       string    `json:"tier"`
	Route      string    `json:"route"`
	Attributes stringMap `json:"attributes"`
	Literal    bool      `json:"literal"`
}

// resetRequest is a [status.ResetRequest] whose field by may be an empty list.
type resetRequest struct {
	status.ResetRequest
	By stringMap `json:"by"`
}

// stringMap is a JSON object of strings. It also accepts [], which is how PHP writes an empty map.
type stringMap map[string]string

func (m *stringMap) UnmarshalJSON(data []byte) error {
	if strings.Join(strings.Fields(string(data)), "") == "[]" {
		return nil
	}
	return json.Unmarshal(data, (*map[string]string)(m))
}

func (s *server) lookUp() http.HandlerFunc {
	const example = `{"key":"alice"}; it may have search or subject in place of key, and also ip, tier, route, attributes and literal`
	return postJSON(example, func(r *http.Request, asked *lookupRequest) (any, error) {
		req, err := asked.request()
		if err != nil {
			return nil, err
		}
		if asked.Search == nil && asked.Subject == nil {
			return s.Cluster.Lookup(r.Context(), req)
		}
		subject, err := asked.subject()
		if err != nil {
			return nil, err
		}
		return s.Cluster.FindCustomer(r.Context(), subject, req)
	})
}

func (l *lookupRequest) request() (req limit.Request, err error) {
	req = limit.Request{Key: l.Key, Tier: l.Tier, Route: l.Route, Attributes: l.Attributes, Literal: l.Literal}
	if l.IP != "" {
		req.IP, err = respond.ParseIP("ip", l.IP)
	}
	return req, err
}

// subject returns the subject of a request that has Search or Subject.
func (l *lookupRequest) subject() (status.Subject, error) {
	switch {
	case l.Key != "" || l.Search != nil && l.Subject != nil:
		return status.Subject{}, &limit.InputError{Field: "body", Problem: "must have only one of key, search and subject"}
	case l.Subject != nil && l.Subject.Kind == "":
		return status.Subject{}, &limit.InputError{Field: "subject", Problem: "has no kind; use key, account, address, attribute or descriptor"}
	case l.Subject != nil:
		return *l.Subject, nil
	case strings.TrimSpace(*l.Search) == "":
		return status.Subject{}, &limit.InputError{Field: "search", Problem: "is empty; give a key, an account or an IP address"}
	}
	return status.Subject{Name: *l.Search}, nil
}

func (s *server) resetCustomer() http.HandlerFunc {
	const example = `{"subject":{"kind":"key","name":"alice"}}; it may also have rule, tier, by and dry_run`
	return postJSON(example, func(r *http.Request, asked *resetRequest) (any, error) {
		asked.ResetRequest.By = asked.By
		return s.Cluster.ResetCustomer(r.Context(), s.guard.identify(r).Author, asked.ResetRequest)
	})
}

// postJSON serves a POST whose body is a T in JSON, like the example.
func postJSON[T any](example string, answer func(*http.Request, *T) (any, error)) http.HandlerFunc {
	bodyOf := func(w http.ResponseWriter, r *http.Request) ([]byte, error) {
		var asked T
		if err := readJSON(w, r, &asked, example); err != nil {
			return nil, err
		}
		response, err := answer(r, &asked)
		if err != nil {
			return nil, err
		}
		return json.Marshal(response, jsontext.AllowInvalidUTF8(true))
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			refuseMethod(w, http.MethodPost)
			return
		}
		body, err := bodyOf(w, r)
		if err != nil {
			respond.ProblemOf(err).Write(w)
			return
		}
		w.Header().Set("Cache-Control", "no-store") // it has the client's key
		writeJSON(w, body)
	}
}

func readJSON(w http.ResponseWriter, r *http.Request, into any, example string) error {
	if media, _ := contenttype.Parse(r.Header.Get("Content-Type")); media != contenttype.JSON {
		return front.NewProblem(http.StatusUnsupportedMediaType, "Content-Type", "Content-Type: must be application/json")
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxLookupBytes))
	if _, over := errors.AsType[*http.MaxBytesError](err); over {
		return front.NewProblem(http.StatusRequestEntityTooLarge, "body", "body: is too large; at most 1 MiB is allowed")
	}
	if err == nil {
		body, err = textfile.Decode(body)
	}
	if err != nil || json.Unmarshal(body, into, json.RejectUnknownMembers(true)) != nil {
		return &limit.InputError{Field: "body", Problem: "must be a JSON object like " + example}
	}
	return nil
}
