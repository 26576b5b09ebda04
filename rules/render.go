package rules

import (
	"bytes"
	"encoding/json"
	"iter"
	"maps"

	"github.com/ringlimit/ringlimit/limit"
)

// ruleJSON is a rule in its canonical form. Defaults are filled in, but optional settings are
// absent unless they are set. So is any field that is added from now on where it has its default:
// package live compares what a file said with what it said to the version before.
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

	Costs map[string]limit.Weight `json:"costs,omitempty"`
}

// entityJSON is the canonical body of a tier or a client.
type entityJSON struct {
	Tier    string  `json:"tier,omitempty"`
	Account *string `json:"account,omitempty"`
	Secret  bool    `json:"secret,omitempty"`

	BillingDay uint8                   `json:"billing_day,omitempty"`
	Overrides  map[string]overrideJSON `json:"overrides,omitempty"`

	Rules []ruleJSON `json:"rules"`
}

// render returns the canonical body. The account of a client is left empty; see [customer.WithAccount].
func (ed *entityDraft) render() []byte {
	if ed.name.Kind == AccountEntity {
		return encode(accountJSON{Tier: ed.tier, BillingDay: ed.billingDay, Overrides: ed.renderOverrides()})
	}
	body := entityJSON{Tier: ed.tier, Secret: ed.secret, BillingDay: ed.billingDay, Overrides: ed.renderOverrides(), Rules: []ruleJSON{}}
	if ed.account != "" {
		body.Account = new("")
	}
	for _, d := range ed.rules {
		body.Rules = append(body.Rules, d.render())
	}
	return encode(body)
}

// render returns the rule as GET /v1/limits shows it.
func (d *ruleDraft) render() ruleJSON {
	j := ruleJSON{Name: d.name, RoutePattern: d.pattern, Priority: d.priority, Always: d.always, Unlimited: d.unlimited}
	for _, dim := range d.by {
		j.By = append(j.By, dim.label)
	}
	if !d.unlimited {
		j.limitJSON = d.renderLimit()
	}
	return j
}

func (d *ruleDraft) renderLimit() *limitJSON {
	j := &limitJSON{
		Algorithm: d.spec.Algorithm.String(), Limit: d.spec.Limit, Window: d.window, Timezone: d.spec.Timezone,
		OnFailure: d.onFailure.String(), Durability: d.spec.Durability.String(), OnMissing: onMissing[d.deny],
		RetryJitter: retryJitter[d.jitter], Shadow: d.shadow, Scope: d.spec.Scope, Estimate: d.estimate,
	}
	j.Starts = d.spec.Starts
	j.Counter = d.counter
	j.Costs = d.renderCosts()
	j.BlockFor = blockText(d.blockFor)
	if d.perRequest {
		j.Count = count[true]
	}
	if d.spec.Calendar != limit.NoCalendar && j.Timezone == "" {
		j.Timezone = "UTC"
	}
	switch d.spec.Algorithm {
	case limit.TokenBucket:
		j.Burst = &d.spec.Burst
		if d.spec.Burst == 0 {
			j.Burst = &d.spec.Limit
		}
	case limit.Concurrency:
		j.Durability = ""
	case limit.LeakyBucket:
		delay := !d.spec.Police
		j.Burst, j.Delay = &d.spec.Burst, &delay
	}
	return j
}

// encode returns v as JSON. It does not escape <, > and &, which are common in patterns and
// harmless in a response of type application/json.
func encode(v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v) // cannot fail: v has only strings, numbers and booleans
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// LimitsJSON returns the body of GET /v1/limits:
// {"tiers":{"free":{"rules":[…]},…},"clients":{"cust_42":{"tier":"free","rules":[…]},…}}. The fields
// accounts, clients, domains, regions, blocked and exempt are omitted if they are empty. The bytes are computed on
// the first call and shared; do not change them.
func (s *Set) LimitsJSON() []byte {
	s.jsonOnce.Do(func() {
		all := struct {
			Tiers    map[string]json.RawMessage `json:"tiers"`
			Accounts map[string]json.RawMessage `json:"accounts,omitempty"`
			Clients  map[string]json.RawMessage `json:"clients,omitempty"`
			Domains  map[string]json.RawMessage `json:"domains,omitempty"`
			Regions  json.RawMessage            `json:"regions,omitempty"`
			Blocked  []json.RawMessage          `json:"blocked,omitempty"`
			Exempt   []json.RawMessage          `json:"exempt,omitempty"`
		}{
			bodies(maps.All(s.tiers)), bodies(s.accounts.all), bodies(s.clients.all), bodies(maps.All(s.domains)),
			bodies(maps.All(s.regions))[RegionList], s.listBodies(BlockedEntity), s.listBodies(ExemptEntity),
		}
		s.limitsJSON = encode(all)
	})
	return s.limitsJSON
}

func bodies(entities iter.Seq2[string, entity]) map[string]json.RawMessage {
	all := map[string]json.RawMessage{}
	for name, e := range entities {
		all[name] = e.body()
	}
	return all
}

// TierJSON returns the body of GET /v1/limits/{tier}, {"rules":[…]}, or false if the tier does
// not exist. The bytes are shared; do not change them.
func (s *Set) TierJSON(tier string) ([]byte, bool) { return s.Entity(EntityName{TierEntity, tier}) }

// ClientJSON returns the body of GET /v1/clients/{client}, {"tier":…,"rules":[…]}, or false if
// the client has no entry. The bytes are shared; do not change them.
func (s *Set) ClientJSON(id string) ([]byte, bool) { return s.Entity(EntityName{ClientEntity, id}) }
