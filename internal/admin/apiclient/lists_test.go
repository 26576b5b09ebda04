package apiclient

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// limitsAPI answers GET /v1/limits with this body, and all other requests with status 404.
type limitsAPI []byte

func (body limitsAPI) RoundTrip(req *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if req.URL.Path == "/v1/limits" {
		w.Body.Write(body)
	} else {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		w.Body.WriteString(`{"status":404,"detail":"there is no such tier"}`)
	}
	return w.Result(), nil
}

func TestHasOnlyDomains(t *testing.T) {
	const withRule = `{"rules":[{"name":"a","algorithm":"fixed_window","limit":5,"window":"1h"}]}`
	const domain = `{"domain":"edge","descriptors":[{"key":"user","rate_limit":{"unit":"second","requests_per_unit":5}}]}`
	edge := rules.EntityName{Kind: rules.DomainEntity, Name: "edge"}
	tier := rules.EntityName{Kind: rules.TierEntity, Name: "free"}
	client := rules.EntityName{Kind: rules.ClientEntity, Name: "ann"}
	type bodies = map[rules.EntityName][]byte
	for name, c := range map[string]struct {
		bodies bodies
		want   bool
	}{
		"nothing":                {nil, false},
		"a domain":               {bodies{edge: []byte(domain)}, true},
		"a tier":                 {bodies{edge: []byte(domain), tier: []byte(withRule)}, false},
		"a client with a rule":   {bodies{edge: []byte(domain), client: []byte(withRule)}, false},
		"a client without rules": {bodies{edge: []byte(domain), client: []byte(`{"rules":[]}`)}, true},
	} {
		t.Run(name, func(t *testing.T) {
			set, err := new(rules.Set).With(c.bodies)
			if err != nil {
				t.Fatal(err)
			}
			node := &Client{Base: "http://127.0.0.1", http: &http.Client{Transport: limitsAPI(set.LimitsJSON())}}
			if got, err := node.HasOnlyDomains(t.Context()); got != c.want || err != nil {
				t.Errorf("HasOnlyDomains() = %t, %v; want %t", got, err, c.want)
			}
		})
	}
}
