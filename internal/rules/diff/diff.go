package rules

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/customertable"
	"github.com/ringlimit/ringlimit/internal/rules/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/lists"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Change is one difference between two Sets.
type Change struct {
	Entity EntityName `json:"entity"`
	Rule   string     `json:"rule,omitempty"`  // empty: the tier or client itself changed
	Field  string     `json:"field,omitempty"` // empty: the whole rule, tier or client was added or removed
	From   string     `json:"from,omitempty"`  // the old value as JSON; empty: added
	To     string     `json:"to,omitempty"`    // the new value as JSON; empty: removed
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

// Diff returns the changes from one Set to another. Tiers come before clients, and both are sorted by
// name. Rules are in file order, with removed rules last.
func Diff(from, to *Set) []Change {
	names := map[EntityName][]byte{}
	for name := range Changed(from, to) {
		names[name] = nil
	}
	var changes []Change
	for _, n := range sortedNames(names) {
		changes = append(changes, DiffOf(n, from, to)...)
	}
	return changes
}

// Changed yields the entities that were added, removed or recompiled, in no particular order. If one
// Set was derived from the other by [Set.With], the cost does not depend on the number of clients.
func Changed(from, to *Set) iter.Seq[EntityName] {
	return func(yield func(EntityName) bool) {
		for _, kind := range []EntityKind{TierEntity, DomainEntity, RegionsEntity} {
			for name, e := range from.of(kind) {
				if to.of(kind)[name].origin != e.origin && !yield(EntityName{Kind: kind, Name: name}) {
					return
				}
			}
			for name := range to.of(kind) {
				if !from.of(kind)[name].exists() && !yield(EntityName{Kind: kind, Name: name}) {
					return
				}
			}
		}
		for _, kind := range customerKinds {
			for id := range customertable.Changed(&from.dir.customers(kind).table, &to.dir.customers(kind).table) {
				if !yield(EntityName{Kind: kind, Name: id}) {
					return
				}
			}
		}
		for _, kind := range lists.Kinds {
			for name := range to.lists.ChangedSince(&from.lists, kind) {
				if !yield(EntityName{Kind: kind, Name: name}) {
					return
				}
			}
		}
	}
}

// DiffOf is like [Diff], for a single entity.
func DiffOf(n EntityName, from, to *Set) []Change {
	a, _ := from.Entity(n)
	b, _ := to.Entity(n)
	switch {
	case string(a) == string(b):
		return nil
	case a == nil || b == nil || n.Kind == RegionsEntity || n.Kind.IsList():
		return []Change{{Entity: n, From: string(a), To: string(b)}}
	case n.Kind == DomainEntity:
		return diffEntity(n, flatten(from.Domain(n.Name)), flatten(to.Domain(n.Name)))
	case n.Kind == TierEntity:
		return diffEntity(n, decodeTier(a), decodeTier(b))
	}
	return diffEntity(n, decodeBody(a), decodeBody(b))
}

func diffEntity(n EntityName, a, b decodedBody) []Change {
	var changes []Change
	if a.Tier != b.Tier {
		changes = append(changes, Change{n, "", "tier", quoteTier(a.Tier), quoteTier(b.Tier)})
	}
	if was, is := string(a.Account), string(b.Account); was != is {
		changes = append(changes, Change{n, "", "account", was, is})
	}
	if a.Secret != b.Secret {
		changes = append(changes, Change{n, "", "secret", strconv.FormatBool(a.Secret), strconv.FormatBool(b.Secret)})
	}
	changes = append(changes, diffTerms(n, a, b)...)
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

// diffTerms compares the billing days and the overrides of a client.
func diffTerms(n EntityName, a, b decodedBody) (changes []Change) {
	if was, is := string(a.BillingDay), string(b.BillingDay); was != is {
		changes = append(changes, Change{n, "", "billing_day", was, is})
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(a.Overrides)), maps.Keys(b.Overrides))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		for _, field := range slices.Concat(schema.OverridableFields(), []string{"until", schema.TemporaryField}) {
			if was, is := string(a.Overrides[name][field]), string(b.Overrides[name][field]); was != is {
				changes = append(changes, Change{n, "", "overrides." + name + "." + field, was, is})
			}
		}
	}
	return changes
}

func quoteTier(tier string) string {
	if tier == "" {
		return ""
	}
	return string(schema.Encode(tier))
}

// decodedBody is a canonical body, decoded to be compared.
type decodedBody struct {
	Tier   string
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

func diffRule(n EntityName, name string, from, to json.RawMessage) (changes []Change) {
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
