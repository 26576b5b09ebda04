package schema

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/limit"
)

// ruleJSON is the start of a rule's canonical form. Defaults are filled in, but optional settings are absent unless
// they are set. Nodes hash these bytes, so ruleJSON and limitJSON never change. Newer fields follow them; see
// ruleField.write.
type ruleJSON struct {
	Name         string   `json:"name"`
	RoutePattern string   `json:"route_pattern,omitempty"`
	By           []string `json:"by"`
	Priority     int32    `json:"priority,omitempty"`
	Always       bool     `json:"always,omitempty"`
	Unlimited    bool     `json:"unlimited,omitempty"`
	*limitJSON
}

// limitJSON holds the fields of a rule that counts, so all but an unlimited one.
type limitJSON struct {
	Counter     string       `json:"counter,omitempty"`
	Algorithm   string       `json:"algorithm"`
	Limit       int64        `json:"limit"`
	Window      string       `json:"window,omitempty"`
	Timezone    string       `json:"timezone,omitempty"`
	Starts      limit.Starts `json:"starts,omitempty"`
	Burst       *int64       `json:"burst,omitempty"`
	Delay       *bool        `json:"delay,omitempty"`
	Count       string       `json:"count,omitempty"`
	Estimate    int64        `json:"estimate,omitempty"`
	BlockFor    string       `json:"block_for,omitempty"`
	OnFailure   string       `json:"on_failure"`
	Durability  string       `json:"durability,omitempty"`
	Scope       limit.Scope  `json:"scope,omitempty"`
	OnMissing   string       `json:"on_missing"`
	RetryJitter string       `json:"retry_jitter"`
	Shadow      bool         `json:"shadow,omitempty"`
}

// entityJSON is the canonical body of a tier, a client or an account.
type entityJSON struct {
	Tier    string  `json:"tier,omitempty"`
	Account *string `json:"account,omitempty"`
	Secret  bool    `json:"secret,omitempty"`

	BillingDay uint8                   `json:"billing_day,omitempty"`
	Overrides  map[string]OverrideJSON `json:"overrides,omitempty"`

	Rules []any `json:"rules,omitzero"` // nil only for an account
}

// render returns the canonical body. The account of a client is left empty; see [customertable.WithAccount].
func (ed *entityDraft) render() []byte {
	switch ed.Name.Kind {
	case DomainEntity:
		return DomainBody(ed.Entries)
	case RegionsEntity:
		byName := map[string]Region{}
		for _, region := range ed.Regions {
			byName[region.Name] = region
		}
		return Encode(byName)
	case BlockedEntity, ExemptEntity:
		return ListEntryBody(ed.Listed)
	}
	body := entityJSON{Tier: ed.Tier, Secret: ed.Secret, BillingDay: ed.BillingDay, Overrides: ed.renderOverrides()}
	if ed.Name.Kind != AccountEntity {
		body.Rules = []any{}
	}
	if ed.Account != "" {
		body.Account = new("")
	}
	for _, d := range ed.rules {
		body.Rules = append(body.Rules, d.render())
	}
	return Encode(body)
}

// DomainBody returns the canonical body of a domain with these entries.
func DomainBody(entries []*descriptor.Entry) []byte {
	return Encode(map[string]any{"descriptors": append([]*descriptor.Entry{}, entries...)})
}

// render returns the rule as GET /v1/limits shows it.
func (d *ruleDraft) render() any {
	j := ruleJSON{Name: d.Name, RoutePattern: d.RoutePattern, Priority: d.Priority, Always: d.Always, Unlimited: d.Unlimited}
	for _, dim := range d.By {
		j.By = append(j.By, dim.Label)
	}
	if !d.Unlimited {
		j.limitJSON = d.renderLimit()
	}
	var newer []byte
	for i := range ruleFields {
		newer = ruleFields[i].appendJSON(newer, &d.Rule)
	}
	if newer == nil {
		return j
	}
	start := bytes.TrimSuffix(Encode(j), []byte("}"))
	return json.RawMessage(slices.Concat(start, newer, []byte("}")))
}

func (d *ruleDraft) renderLimit() *limitJSON {
	j := &limitJSON{
		Algorithm: d.Spec.Algorithm.String(), Limit: d.Spec.Limit, Window: d.Window, Timezone: d.Spec.Timezone,
		OnFailure: d.OnFailure.String(), Durability: d.Spec.Durability.String(), OnMissing: onMissing[d.DenyMissing],
		RetryJitter: retryJitter[d.Jitter], Shadow: d.Shadow, Scope: d.Spec.Scope, Estimate: d.Estimate,
	}
	j.Starts = d.Spec.Starts
	j.Counter = d.Counter
	j.BlockFor = DurationText(d.BlockFor)
	if d.PerRequest {
		j.Count = count[true]
	}
	if d.Spec.Calendar != limit.NoCalendar && j.Timezone == "" {
		j.Timezone = "UTC"
	}
	switch d.Spec.Algorithm {
	case limit.TokenBucket:
		j.Burst = &d.Spec.Burst
		if d.Spec.Burst == 0 {
			j.Burst = &d.Spec.Limit
		}
	case limit.Concurrency:
		j.Durability = ""
	case limit.LeakyBucket:
		delay := !d.Spec.Police
		j.Burst, j.Delay = &d.Spec.Burst, &delay
	}
	return j
}

// Encode returns v as JSON. It does not escape <, > and &, which are common in patterns and
// harmless in a response of type application/json.
func Encode(v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v) // cannot fail: v has only strings, numbers and booleans
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// DurationText returns a duration as people write it: 1h, not 1h0m0s. It returns "" for 0.
func DurationText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return duration.Text(d)
}
