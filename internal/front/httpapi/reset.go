package httpapi

import (
	"net/http"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

const resetFields = usageFields | fieldRule | fieldDomain | fieldDescriptors

// resetResponse is the body of the response to POST /v1/reset.
type resetResponse struct {
	Rules            []string       `json:"rules"`
	UnreachedNodes   []string       `json:"unreached_nodes,omitempty"`
	UnreachedRegions []string       `json:"unreached_regions,omitempty"`
	Cleared          []clearedLimit `json:"cleared"`
	Global           bool           `json:"global,omitzero"`
	Blocked          bool           `json:"blocked,omitzero"`
}

type clearedLimit struct {
	Rule string `json:"rule"`
	Tier string `json:"tier,omitzero"`
}

func (s *server) reset(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	req, err := buf.readReset(w, r)
	if err != nil {
		return err
	}
	requests.MaskIP(&req.Client, s.gate.Identity.Network(req.Client.IP))
	req.Search = asksForSearch(r)
	result, err := backend.Reset(r.Context(), s.Checker, req)
	if err != nil {
		return err
	}
	response := resetResponse{
		Rules: result.Rules, UnreachedNodes: result.UnreachedNodes, UnreachedRegions: result.UnreachedRegions,
		Global: result.Global, Blocked: result.Blocked,
	}
	for _, l := range result.Cleared {
		response.Cleared = append(response.Cleared, clearedLimit(l))
	}
	buf.response, err = json.Marshal(response)
	return err
}

func (buf *buffers) readReset(w http.ResponseWriter, r *http.Request) (*backend.ResetRequest, error) {
	if err := buf.readBody(w, r, maxCheckBytes); err != nil {
		return nil, err
	}
	var req backend.ResetRequest
	var check checkRequest
	d := &buf.decoder
	hasKey := false
	_, err := d.fields("body", resetFields, func(f fieldSet) (err error) {
		switch f {
		case fieldRule:
			req.Rule, err = d.string("rule")
			if err == nil && req.Rule == "" { // an unset variable in a script must not reset everything
				err = &limit.InputError{Field: "rule", Problem: "is empty; name a rule, or leave it out to reset all rules"}
			}
		case fieldKey:
			hasKey = true
			err = d.value(f, &check)
		case fieldDomain:
			req.Domain, err = d.string("domain")
		case fieldDescriptors:
			req.Descriptors, err = d.strings("descriptors", limit.MaxLimits)
		default:
			err = d.value(f, &check)
		}
		return err
	})
	if err == nil {
		err = d.end()
	}
	if err == nil && check.explain {
		err = &limit.InputError{Field: "explain", Problem: "is not supported by a reset; leave it out"}
	}
	if err == nil && hasKey && req.Rule == "" && requests.IsForAccount(&check.Request) {
		err = errEmptyKeyOfAccount()
	}
	req.Client = check.Request
	return &req, err
}
