package admin

import (
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// A POST to ExplainPath has an [ExplainRequest]. It gets a [explain.Explanation], or for a domain [ExplainedDescriptors].
// It changes nothing, but a key in a URL would end up in access logs.
const ExplainPath = "/v1/explain"

// ExplainRequest describes a check, or one of Envoy's calls.
type ExplainRequest struct {
	Key            string    `json:"key,omitempty"`
	Literal        bool      `json:"literal,omitzero"`
	IP             string    `json:"ip,omitempty"`
	Tier           string    `json:"tier,omitempty"`
	Route          string    `json:"route,omitempty"`
	Attributes     stringMap `json:"attributes,omitempty"`
	IgnorePathCase bool      `json:"ignore_path_case,omitzero"` // even if the node does not

	Domain      string   `json:"domain,omitempty"`
	Descriptors []string `json:"descriptors,omitempty"` // each like plan=free,user=ann
}

func (s *server) explain(w http.ResponseWriter, r *http.Request) error {
	const example = `{"key":"alice"}; it may also have literal, ip, tier, route, attributes and ignore_path_case, or else domain and descriptors`
	var asked ExplainRequest
	if err := readJSON(w, r, &asked, example); err != nil {
		return err
	}
	n, err := s.node()
	if err != nil {
		return err
	}
	var explanation any
	if asked.Domain != "" || len(asked.Descriptors) > 0 {
		explanation, err = ExplainDescriptors(n.SharedRules(), asked.Domain, asked.Descriptors)
	} else {
		explanation, err = explainByKey(n.SharedRules(), asked)
	}
	if err != nil {
		return err
	}
	body, _ := json.Marshal(explanation) // texts and numbers
	w.Header().Set("Cache-Control", "no-store")
	writeEncoded(w, body)
	return nil
}

// Check returns the check to explain. The error is a *[limit.InputError].
func (e *ExplainRequest) Check() (req limit.Request, err error) {
	req = limit.Request{Key: e.Key, Literal: e.Literal, Tier: e.Tier, Route: e.Route, Attributes: e.Attributes}
	req.IP, err = respond.ParseIP("ip", e.IP)
	if err != nil {
		return req, err
	}
	keytext.FitRequest(&req)
	err = requests.ValidateQuery(&req)
	return req, err
}

// ExplainCheck says which rules of a set apply to a check, and why.
func ExplainCheck(set *rules.Set, asked ExplainRequest, now time.Time) (explain.Explanation, error) {
	req, err := asked.Check()
	if err != nil {
		return explain.Explanation{}, err
	}
	if asked.IgnorePathCase {
		set = set.IgnoringPathCase()
	}
	return explain.At(set, &req, now)
}

// explainByKey is like ExplainCheck, but names the entries of the asked key by that key, even if set has its hash.
func explainByKey(set *rules.Set, asked ExplainRequest) (explain.Explanation, error) {
	x, err := ExplainCheck(set, asked, time.Now())
	key := keytext.Fit(asked.Key)
	hashes := set.Keys().Aliases(key)
	if slices.Contains(hashes, x.Client) {
		x.Client = key
	}
	for i := range x.Rules {
		rule := &x.Rules[i]
		of, _ := schema.ParseEntityName(rule.Of)
		body, _ := set.Entity(of)
		stored := hiding.KeyOf(of, body)
		// Unlike a hash of names: hashed, the hidden name in a list entry is shown, as the list itself shows it.
		if !slices.Contains(hashes, stored) || of.Kind.IsList() && !hiding.IsKeyedHash(stored) {
			continue
		}
		of, _ = hiding.Entity(of, body, func(string) string { return key })
		rule.Of = of.String()
		if of.Kind.IsList() {
			rule.Name = of.Name
		}
	}
	return x, err
}
