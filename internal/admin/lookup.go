package admin

import (
	"net/http"
	"strings"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// A lookup changes nothing. It is a POST because a key in a URL would end up in access logs.
const (
	LookupPath      = "/v1/lookup"
	lookupResetPath = "/v1/lookup/reset"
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

func (s *server) lookUp(w http.ResponseWriter, r *http.Request) error {
	const example = `{"key":"alice"}; it may have search or subject in place of key, and also ip, tier, route, attributes and literal`
	var asked lookupRequest
	if err := readJSON(w, r, &asked, example); err != nil {
		return err
	}
	req, err := asked.request()
	if err != nil {
		return err
	}
	subject, err := asked.subject()
	if err != nil {
		return err
	}
	return s.answer(w, func(n *node.Node) (any, error) {
		if subject == nil {
			return s.findClient(r.Context(), n, req)
		}
		return s.findCustomer(r.Context(), n, *subject, req)
	})
}

func (l *lookupRequest) request() (req limit.Request, err error) {
	req = limit.Request{Key: l.Key, Tier: l.Tier, Route: l.Route, Attributes: l.Attributes, Literal: l.Literal}
	if l.IP != "" {
		req.IP, err = respond.ParseIP("ip", l.IP)
	}
	return req, err
}

// subject returns the subject of a request that has Search or Subject, and otherwise nil.
func (l *lookupRequest) subject() (*status.Subject, error) {
	switch {
	case l.Search == nil && l.Subject == nil:
		return nil, nil
	case l.Key != "" || l.Search != nil && l.Subject != nil:
		return nil, &limit.InputError{Field: "body", Problem: "must have only one of key, search and subject"}
	case l.Subject != nil && l.Subject.Kind == "":
		return nil, &limit.InputError{Field: "subject", Problem: "has no kind; use key, account, address, attribute or descriptor"}
	case l.Subject != nil:
		return l.Subject, nil
	case strings.TrimSpace(*l.Search) == "":
		return nil, &limit.InputError{Field: "search", Problem: "is empty; give a key, an account or an IP address"}
	}
	return &status.Subject{Name: *l.Search}, nil
}

func (s *server) resetCustomer(w http.ResponseWriter, r *http.Request) error {
	const example = `{"subject":{"kind":"key","name":"alice"}}; it may also have rule, tier, by and dry_run`
	var asked resetRequest
	if err := readJSON(w, r, &asked, example); err != nil {
		return err
	}
	asked.ResetRequest.By = asked.By
	return s.answer(w, func(n *node.Node) (any, error) {
		return n.ResetCustomer(r.Context(), asked.ResetRequest, s.guard.identify(r).String())
	})
}
