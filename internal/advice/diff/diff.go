// Package diff compares two sets of rules, and logs the changes.
package diff

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Change is one difference between two sets of rules.
type Change struct {
	Entity schema.EntityName `json:"entity"`
	Rule   string            `json:"rule,omitempty"`  // empty: the tier or client itself changed
	Field  string            `json:"field,omitempty"` // empty: the whole rule, tier or client was added or removed
	From   string            `json:"from,omitempty"`  // the old value as JSON; empty: added
	To     string            `json:"to,omitempty"`    // the new value as JSON; empty: removed
}

// String returns one line, like "tier/free: charges.limit: 100 -> 200".
func (c Change) String() string {
	at := schema.Label(c.Entity)
	if path := strings.Join(slices.DeleteFunc([]string{c.Rule, c.Field}, func(s string) bool { return s == "" }), "."); path != "" {
		at += ": " + path
	}
	switch {
	case c.From == "":
		return fmt.Sprintf("%s: added: %s", at, c.To)
	case c.To == "":
		return fmt.Sprintf("%s: removed: %s", at, c.From)
	}
	return fmt.Sprintf("%s: %s -> %s", at, c.From, c.To)
}

// Rules is the part of a rules.Set that a comparison reads.
type Rules[S any] interface {
	Entity(schema.EntityName) (body []byte, ok bool)
	Domain(name string) *descriptor.Domain
	ChangedSince(S) iter.Seq[schema.EntityName]
}

// Sets returns the changes from one set of rules to another. Tiers come before clients, and both are sorted by
// name. Rules are in file order, with removed rules last.
func Sets[S Rules[S]](from, to S) (changes []Change) {
	for _, n := range slices.Compact(schema.SortedNames(to.ChangedSince(from))) {
		changes = append(changes, Entity(n, from, to)...)
	}
	return changes
}

// Entity is like [Sets], for a single entity.
func Entity[S Rules[S]](n schema.EntityName, from, to S) []Change {
	a, _ := from.Entity(n)
	b, _ := to.Entity(n)
	switch {
	case string(a) == string(b):
		return nil
	case a == nil || b == nil || n.Kind == schema.RegionsEntity || n.Kind.IsList():
		return []Change{{Entity: n, From: string(a), To: string(b)}}
	case n.Kind == schema.DomainEntity:
		return diffEntity(n, flatten(from.Domain(n.Name)), flatten(to.Domain(n.Name)))
	case n.Kind == schema.TierEntity:
		return diffEntity(n, decodeTier(a), decodeTier(b))
	}
	return Bodies(n, a, b)
}

// Bodies compares two canonical bodies of a tier, a client or an account.
func Bodies(n schema.EntityName, from, to []byte) []Change {
	return diffEntity(n, decodeBody(from), decodeBody(to))
}

func diffEntity(n schema.EntityName, a, b decodedBody) []Change {
	changes := diffTerms(n, a, b)
	for i, name := range b.names {
		if k, known := a.at[name]; known {
			changes = append(changes, diffRule(n, name, a.Rules[k], b.Rules[i])...)
		} else {
			changes = append(changes, Change{Entity: n, Rule: name, To: string(b.Rules[i])})
		}
	}
	for i, name := range a.names {
		if _, kept := b.at[name]; !kept {
			changes = append(changes, Change{Entity: n, Rule: name, From: string(a.Rules[i])})
		}
	}
	if was, is := a.order(b), b.order(a); !slices.Equal(was, is) {
		changes = append(changes, Change{n, "", "order", string(schema.Encode(was)), string(schema.Encode(is))})
	}
	return changes
}

// diffTerms compares all that a client or an account has besides its rules.
func diffTerms(n schema.EntityName, a, b decodedBody) (changes []Change) {
	compare := func(field, was, is string) {
		if was != is {
			changes = append(changes, Change{n, "", field, was, is})
		}
	}
	compare("tier", string(a.Tier), string(b.Tier))
	compare("account", string(a.Account), string(b.Account))
	compare("secret", strconv.FormatBool(a.Secret), strconv.FormatBool(b.Secret))
	compare("billing_day", string(a.BillingDay), string(b.BillingDay))
	names := slices.AppendSeq(slices.Collect(maps.Keys(a.Overrides)), maps.Keys(b.Overrides))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		for _, field := range slices.Concat(schema.OverridableFields(), []string{"until", schema.TemporaryField}) {
			compare("overrides."+name+"."+field, string(a.Overrides[name][field]), string(b.Overrides[name][field]))
		}
	}
	return changes
}

// decodedBody is a canonical body, decoded to be compared.
type decodedBody struct {
	Tier   json.RawMessage
	Secret bool
	Rules  []json.RawMessage
	names  []string       // of Rules
	at     map[string]int // index in Rules, by name

	Account    json.RawMessage
	BillingDay json.RawMessage `json:"billing_day"`
	Overrides  map[string]map[string]json.RawMessage
}

func decodeBody(body []byte) decodedBody {
	s := decodedBody{at: map[string]int{}}
	_ = json.Unmarshal(body, &s) // cannot fail: the body is canonical
	for i, rule := range s.Rules {
		var named struct{ Name string }
		_ = json.Unmarshal(rule, &named)
		s.names = append(s.names, named.Name)
		s.at[named.Name] = i
	}
	return s
}

// decodeTier is like decodeBody for a tier, which may be large. It reads nothing but the names of the rules.
func decodeTier(body []byte) decodedBody {
	all := schema.SplitTier(body)
	s := decodedBody{Rules: make([]json.RawMessage, len(all)), names: schema.RuleNames(all), at: make(map[string]int, len(all))}
	for i, rule := range all {
		s.Rules[i] = rule
		s.at[s.names[i]] = i
	}
	return s
}

// flatten has a rule for each entry of a domain, named by its path.
func flatten(d *descriptor.Domain) decodedBody {
	s := decodedBody{at: map[string]int{}}
	for e := range d.Entries() {
		alone := *e
		alone.Pair = e.Stored()
		alone.Entries = nil
		s.at[e.Path()], s.names, s.Rules = len(s.names), append(s.names, e.Path()), append(s.Rules, schema.Encode(alone))
	}
	return s
}

// order returns the names of the rules that other has too.
func (s *decodedBody) order(other decodedBody) []string {
	common := make([]string, 0, len(s.names))
	for _, name := range s.names {
		if _, too := other.at[name]; too {
			common = append(common, name)
		}
	}
	return common
}

func diffRule(n schema.EntityName, name string, from, to json.RawMessage) (changes []Change) {
	if string(from) == string(to) {
		return nil
	}
	var a, b map[string]json.RawMessage
	_, _ = json.Unmarshal(from, &a), json.Unmarshal(to, &b)
	for _, field := range append(schema.FieldNames(), schema.DomainEntryFields()...) {
		if was, is := string(a[field]), string(b[field]); was != is {
			changes = append(changes, Change{n, name, field, was, is})
		}
	}
	return changes
}
