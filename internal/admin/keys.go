package admin

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/front/limitjson"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

const keysPath = "/v1/keys/"

// locateKey responds with {"key","partition","owner","tier","exempt","holders"} and the members of the verdict that a
// check of cost 1 would get now. It counts nothing. If the key is an address, the response may
// have the key that the servers make of it.
func (s *server) locateKey(w http.ResponseWriter, r *http.Request) error {
	req, err := locateRequest(r.URL)
	if err != nil {
		return err
	}
	n, err := s.node()
	if err != nil {
		return err
	}
	at, err := s.locate(r.Context(), n, req)
	if err != nil {
		return err
	}
	writeEncoded(w, locationJSON(&at, time.Now()))
	return nil
}

// locateDescriptor is like locateKey for one of Envoy's descriptors, written like plan=free,user=ann.
func (s *server) locateDescriptor(w http.ResponseWriter, r *http.Request) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil || len(query) != 2 || len(query["domain"]) != 1 || len(query["descriptor"]) != 1 {
		return &limit.InputError{Field: "query", Problem: "must have one domain and one descriptor; write it like ?domain=edge&descriptor=user=ann"}
	}
	n, err := s.node()
	if err != nil {
		return err
	}
	at, err := n.LocateDescriptor(r.Context(), query.Get("domain"), query.Get("descriptor"))
	if err != nil {
		return err
	}
	writeEncoded(w, locationJSON(&location{Location: at}, time.Now()))
	return nil
}

// locateRequest reads the key and the query. It refuses unknown parameters, because a misspelled one would
// lead to another counter.
func locateRequest(u *url.URL) (limit.Request, error) {
	key := strings.TrimPrefix(u.Path, keysPath)
	req := limit.Request{Key: keytext.Fit(key), Peek: true}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return req, &limit.InputError{Field: "query", Problem: "cannot be parsed; write it like ?route=GET+/v1/users&tier=free"}
	}
	for name, values := range query {
		switch value := values[0]; {
		case name == "attribute":
			req.Attributes, err = parseAttributes(values)
		case len(values) > 1:
			return req, &limit.InputError{Field: name, Problem: "is given more than once"}
		case name == "route":
			req.Route = value
		case name == "tier":
			req.Tier = value
		case name == "literal":
			req.Literal, err = parseBool(name, value)
		case name == "limit":
			req.Limit, err = limitjson.Parse(value)
		case name == "ip":
			req.IP, err = respond.ParseIP("ip", value)
		default:
			return req, &limit.InputError{Field: fmt.Sprintf("%.60s", name), Problem: "unknown parameter; expected one of: route, tier, ip, attribute, limit, literal"}
		}
		if err != nil {
			return req, err
		}
	}
	return req, nil
}

// parseAttributes reads the values of the parameter attribute, such as org=acme.
func parseAttributes(pairs []string) (map[string]string, error) {
	attributes := make(map[string]string, len(pairs))
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, &limit.InputError{Field: "attribute", Problem: fmt.Sprintf("%.60q is not a pair; write it like attribute=org=acme", pair)}
		}
		if _, twice := attributes[name]; twice {
			return nil, &limit.InputError{Field: "attribute", Problem: fmt.Sprintf("%.60q is given more than once", name)}
		}
		attributes[name] = value
	}
	return attributes, nil
}

// locationResponse has the fields that come before the verdict.
type locationResponse struct {
	Key       string             `json:"key"`
	Partition *int               `json:"partition,omitzero"`
	Owner     *membership.NodeID `json:"owner,omitzero"`
	Tier      string             `json:"tier,omitzero"` // empty if the rule is the client's own
	Exempt    bool               `json:"exempt,omitzero"`
	Holders   []Holder           `json:"holders,omitzero"`
}

// A Holder is a node whose requests hold some of a counter.
type Holder struct {
	Node     membership.NodeID `json:"node"`
	Holds    int64             `json:"holds"`
	Units    int64             `json:"units"`
	OldestMS int64             `json:"oldest_ms"`
}

func locationJSON(at *location, now time.Time) []byte {
	response := locationResponse{Key: at.Name, Exempt: at.exempt}
	switch rule := at.Verdict.Rule; {
	case rule == nil:
	case rule.Tier == limit.CallerTier && at.Owner == "": // a lookup has found it
		response.Tier = rule.Tier
	case at.Owner != "" || at.Verdict.Reason != limit.Blocked: // the list blocked has no counters
		response.Partition = &at.Partition
		response.Owner = &at.Owner
		response.Tier = rule.Tier
	}
	if at.Holding != nil {
		for _, h := range at.Holding.Shares {
			response.Holders = append(response.Holders, Holder{h.Node, h.Holds, h.Units, h.Oldest.Milliseconds()})
		}
	}
	b, _ := json.Marshal(response, jsontext.AllowInvalidUTF8(true))
	last := len(b) - 1
	b = respond.AppendVerdict(b[:last], &at.Verdict, now)
	b[last] = ',' // continue our object with the verdict's members
	return b
}
