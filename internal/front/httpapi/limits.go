package httpapi

import (
	"net/http"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
)

const limitsPath = "/v1/limits"

// publicRules holds the fields of GET /v1/limits that name no customer. Envoy's domains are not among them, because
// their descriptor values may be keys.
type publicRules struct {
	Tiers   jsontext.Value `json:"tiers"`
	Regions jsontext.Value `json:"regions,omitzero"`
}

// limits lists all rules for a caller with the permission read. On an open port, no caller has that permission.
func (s *server) limits(w http.ResponseWriter, _ *http.Request) {
	body := s.Limits.LimitsJSON()
	var err error
	if s.Access.Open() {
		body, err = withoutCustomers(body)
	}
	if err != nil {
		s.gate.Problem(err).Write(w)
		return
	}
	s.writeJSON(w, http.StatusOK, body)
}

func withoutCustomers(all []byte) ([]byte, error) {
	var public publicRules
	// Skipping the check for duplicates saves remembering the name of every client.
	if err := json.Unmarshal(all, &public, jsontext.AllowDuplicateNames(true)); err != nil {
		return nil, err
	}
	return json.Marshal(public)
}

func (s *server) tier(w http.ResponseWriter, r *http.Request) {
	tier := strings.TrimPrefix(r.URL.Path, limitsPath+"/")
	body, ok := s.Limits.TierJSON(tier)
	if !ok {
		front.NewProblem(http.StatusNotFound, "tier", "there is no such tier; "+limitsPath+" lists all tiers").Write(w)
		return
	}
	s.writeJSON(w, http.StatusOK, body)
}
